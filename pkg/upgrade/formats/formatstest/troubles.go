package formatstest

// Troubled is the only machine of a third cluster, since format 7: a server with SQLite, whose volumes are not on
// btrfs. Its node name ends with the number of the format. Its archive also has files from outside the data
// directory, with their paths from the root: the configuration, and the BackupsDir.
const Troubled = "troubled"

// What Troubled has.
const (
	// BackupsDir was given to kelp snapshot setup. It has the snapshot of that command and a later one, each
	// with backups of both claims.
	BackupsDir = "/mnt/backups"
	// TornClaim contains BackedUp in BackedUpFile. Its later backup is not consistent, because a process outside
	// any pod wrote to TornFile.
	TornClaim = "old/torn"
	TornFile  = "journal"
	// RecreatedClaim was deleted between the two snapshots, and has come back empty, or waits since format 8. Its former
	// volume is in the trash, and contains BackedUp in BackedUpFile. The alert is open, and the webhook has received it.
	RecreatedClaim = "old/recreated"
	// CrashedDeployment is in the namespace default. The history has its failure, and the end of that.
	CrashedDeployment = "crasher"
	// The last working inputs of the kubelet have KubeletArgument, and KubeletDropIn in the file a.conf.
	KubeletArgument = "max-pods=77"
	KubeletDropIn   = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\ncontainerLogMaxFiles: 3\n"
)

// What Troubled has since format 8. It also has a snapshot of the objects that were deleted with RecreatedClaim.
const (
	// RevokedKubeconfig is a file in the data directory. Its user was revoked.
	RevokedKubeconfig = "revoked.yaml"
	// ValidKubeconfig belongs to another user.
	ValidKubeconfig = "valid.yaml"
	// OrphanedClaim is in the namespace default, and has left its manifest. Its volume is in OtherVolumesDir, and contains
	// BackedUp in BackedUpFile. Its pod had the same name, has printed LastWords, and was deleted.
	OrphanedClaim   = "orphan"
	OtherVolumesDir = "/mnt/other"
	LastWords       = "farewell"
	// KeptLogsDir is where the archive has the logs of deleted pods.
	KeptLogsDir = "/var/log/kelp/pods"
)
