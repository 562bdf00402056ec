package config

// Snapshots configures scheduled snapshots of the datastore.
type Snapshots struct {
	// Disable scheduled snapshots.
	Disable bool `yaml:"disable" flag:"snapshot-disable" alias:"etcd-disable-snapshots" scope:"cluster" change:"live"`

	// Cron schedule for snapshots, in the server's time zone.
	Schedule string `yaml:"schedule" flag:"snapshot-schedule" alias:"etcd-snapshot-schedule-cron" scope:"cluster" change:"live"`

	// Maximum random delay of scheduled snapshots.
	Jitter Duration `yaml:"jitter" flag:"snapshot-jitter" scope:"cluster" change:"live"`

	// Number of scheduled snapshots to keep, 0 for all.
	Retain int `yaml:"retain" flag:"snapshot-retention" alias:"etcd-snapshot-retention" scope:"cluster" change:"live"`

	// Age at which scheduled snapshots are deleted, except for the newest three.
	MaxAge Duration `yaml:"maxAge" flag:"snapshot-max-age" scope:"cluster" change:"live"`

	// Number of days for which the last scheduled snapshot is also kept, on servers and in the bucket.
	KeepDaily int `yaml:"keepDaily" flag:"snapshot-keep-daily" scope:"cluster" change:"live"`

	// Number of weeks for which the last scheduled snapshot is also kept.
	KeepWeekly int `yaml:"keepWeekly" flag:"snapshot-keep-weekly" scope:"cluster" change:"live"`

	// Number of months for which the last scheduled snapshot is also kept.
	KeepMonthly int `yaml:"keepMonthly" flag:"snapshot-keep-monthly" scope:"cluster" change:"live"`

	// Time in which all stored backups are read once to check them, 0 to check only their structure.
	CheckDataEvery Period `yaml:"checkDataEvery" flag:"snapshot-check-data-every" scope:"cluster" change:"live"`

	// Name prefix of scheduled snapshots.
	Name string `yaml:"name" flag:"snapshot-name" alias:"etcd-snapshot-name" scope:"cluster" change:"live"`

	// Directory for backups that all servers mount. A bucket and snapshots.dir take precedence.
	SharedDir string `yaml:"sharedDir" flag:"snapshot-shared-dir" scope:"cluster" change:"live"`

	// Directory for snapshots on this server (default: sharedDir, or server/snapshots in dataDir).
	Dir string `yaml:"dir" flag:"snapshot-dir" alias:"etcd-snapshot-dir" scope:"node" change:"live"`

	// Compress snapshots with zstd.
	Compress bool `yaml:"compress" flag:"snapshot-compress" alias:"etcd-snapshot-compress" scope:"cluster" change:"live"`

	// Take each scheduled snapshot on every server, not only on one of them.
	EveryServer bool `yaml:"everyServer" flag:"snapshot-every-server" scope:"cluster" change:"restart"`

	// Add the data of all local-path volumes to snapshots.
	Volumes bool `yaml:"volumes" flag:"snapshot-volumes" scope:"cluster" change:"live"`
}

// Volumes configures the volumes of the StorageClass local-path.
type Volumes struct {
	// How long the data of deleted, replaced and moved volumes stays in the trash, 0 to delete it at once.
	KeepDeleted Period `yaml:"keepDeleted" flag:"volumes-keep-deleted" scope:"cluster" change:"live"`
}

// S3 configures the upload of snapshots.
type S3 struct {
	// Existing bucket to upload snapshots to.
	Bucket string `yaml:"bucket" flag:"s3-bucket" alias:"etcd-s3-bucket" scope:"cluster" change:"live"`

	// Folder for snapshots in the bucket.
	Folder string `yaml:"folder" flag:"s3-folder" alias:"etcd-s3-folder" scope:"cluster" change:"live"`

	// S3 endpoint, as HOST[:PORT]. Prefix with http:// to disable TLS.
	Endpoint string `yaml:"endpoint" flag:"s3-endpoint" alias:"etcd-s3-endpoint" scope:"cluster" change:"live"`

	// Region of the bucket.
	Region string `yaml:"region" flag:"s3-region" alias:"etcd-s3-region" scope:"cluster" change:"live"`

	// Place of the bucket's name in requests: dns for BUCKET.HOST, path for HOST/BUCKET, or auto.
	BucketLookup BucketLookup `yaml:"bucketLookup" flag:"s3-bucket-lookup" alias:"etcd-s3-bucket-lookup-type" scope:"cluster" change:"live"`

	// Secret in kube-system with the credentials: accessKey and secretKey, or the keys of k3s.
	AuthFrom string `yaml:"authFrom" flag:"s3-auth-from" alias:"etcd-s3-config-secret" scope:"cluster" change:"live"`

	// AWS credentials file. Unlike a Secret, it also works for a restore on a new machine.
	CredentialsFile string `yaml:"credentialsFile" flag:"s3-credentials-file" scope:"node" change:"live"`

	// Access key ID, if it is in no file or Secret.
	AccessKey string `yaml:"accessKey" flag:"s3-access-key" alias:"etcd-s3-access-key" scope:"node" change:"live" secret:"true"`

	// Secret access key, if it is in no file or Secret.
	SecretKey string `yaml:"secretKey" flag:"s3-secret-key" alias:"etcd-s3-secret-key" scope:"node" change:"live" secret:"true"`

	// Session token of temporary credentials.
	SessionToken string `yaml:"sessionToken" flag:"s3-session-token" alias:"etcd-s3-session-token" scope:"node" change:"live" secret:"true"`

	// Get credentials from the metadata service of the EC2 instance, if no others are set.
	InstanceRole bool `yaml:"instanceRole" flag:"s3-instance-role" scope:"cluster" change:"live"`

	// Do not verify the certificate of the S3 endpoint.
	SkipTLSVerify bool `yaml:"skipTLSVerify" flag:"s3-skip-tls-verify" alias:"etcd-s3-skip-ssl-verify" scope:"cluster" change:"live"`

	// CA certificate of the S3 endpoint (default: the system's CAs).
	CAFile string `yaml:"caFile" flag:"s3-ca-file" alias:"etcd-s3-endpoint-ca" scope:"node" change:"live"`

	// URL of a proxy for the S3 endpoint.
	Proxy string `yaml:"proxy" flag:"s3-proxy" alias:"etcd-s3-proxy" scope:"cluster" change:"live"`

	// Number of scheduled snapshots per server to keep in the bucket, 0 for all.
	Retain int `yaml:"retain" flag:"s3-retention" alias:"etcd-s3-retention" scope:"cluster" change:"live"`

	// Timeout for uploading a snapshot.
	Timeout Duration `yaml:"timeout" flag:"s3-timeout" alias:"etcd-s3-timeout" scope:"cluster" change:"live"`
}
