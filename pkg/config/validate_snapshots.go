package config

import (
	"net/netip"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// SnapshotDir returns the configured directory of snapshots. That of the cluster may not be mounted.
func (c Config) SnapshotDir() string {
	if shared := c.Snapshots.Shared(c.S3); shared != "" {
		return shared
	}
	return c.OwnSnapshotDir()
}

// Shared returns the directory of the cluster if a server saves its backups there, and otherwise "". A bucket
// takes precedence over it, and so does another directory of the server.
func (s Snapshots) Shared(s3 S3) string {
	hasOtherDir := s.Dir != "" && filepath.Clean(s.Dir) != filepath.Clean(s.SharedDir)
	if s.SharedDir == "" || s3.Enabled() || hasOtherDir {
		return ""
	}
	return filepath.Clean(s.SharedDir)
}

// OwnSnapshotDir returns the directory of snapshots that the server has apart from that of the cluster.
func (c Config) OwnSnapshotDir() string {
	if c.Snapshots.Dir != "" && c.Snapshots.Shared(c.S3) == "" {
		return c.Snapshots.Dir
	}
	return c.Paths().Snapshots
}

// snapshotName matches names that are valid in file names, Kubernetes objects and S3 keys.
var snapshotName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// ValidSnapshotName reports whether snapshots can have this name.
func ValidSnapshotName(name string) bool { return snapshotName.MatchString(name) }

func (k *checker) snapshots() {
	s := k.cfg.Snapshots
	switch schedule, err := parseCron(s.Schedule); {
	case err != nil:
		k.addf("snapshots.schedule", "%q is not a cron expression such as \"0 */6 * * *\": %v", s.Schedule, err)
	case schedule.Next(time.Now()).IsZero(): // not within five years
		k.addf("snapshots.schedule", "%q never occurs; set snapshots.disable to disable snapshots", s.Schedule)
	}
	if !ValidSnapshotName(s.Name) {
		k.addf("snapshots.name", "invalid name %q; use at most 63 lower-case letters, digits and dashes", s.Name)
	}
	if s.Dir != "" && !filepath.IsAbs(s.Dir) {
		k.addf("snapshots.dir", "%q is not an absolute path", s.Dir)
	}
	if s.SharedDir != "" && !filepath.IsAbs(s.SharedDir) {
		k.addf("snapshots.sharedDir", "%q is not an absolute path", s.SharedDir)
	}
}

// Enabled reports whether snapshots are uploaded. The name of the bucket can be in the Secret, as in
// k3s.
func (s S3) Enabled() bool { return s.Bucket != "" || s.AuthFrom != "" }

func (s S3) hasCredentials() bool {
	return s.AuthFrom != "" || s.CredentialsFile != "" || s.AccessKey != "" || s.InstanceRole
}

func (s S3) endpointIsAddress() bool {
	u := url.URL{Host: strings.TrimPrefix(strings.TrimPrefix(s.Endpoint, "https://"), "http://")}
	_, err := netip.ParseAddr(u.Hostname())
	return err == nil
}

func (k *checker) s3() {
	s := k.cfg.S3
	if !s.Enabled() {
		return
	}
	if host := strings.TrimPrefix(strings.TrimPrefix(s.Endpoint, "https://"), "http://"); host == "" || strings.ContainsAny(host, "/ ?") {
		k.addf("s3.endpoint", "%q is not a host such as s3.amazonaws.com or http://10.0.0.9:9000", s.Endpoint)
	}
	if s.BucketLookup == LookupDNS && s.endpointIsAddress() {
		k.addf("s3.bucketLookup", "dns needs a host name in s3.endpoint, and %s is an IP address; use path", s.Endpoint)
	}
	switch {
	case k.setHere("s3.bucket") && !s.hasCredentials():
		advice := "set s3.authFrom or s3.credentialsFile, or s3.instanceRole on EC2"
		if keys, isSet := k.origins[variablePrefix+awsAccessKey]; isSet { // an invalid configuration prints no notices
			advice = awsAccessKey + " is " + keys.Notice
		}
		k.addf("s3.bucket", "missing credentials; %s", advice)
	case (s.AccessKey == "") != (s.SecretKey == ""):
		k.addf("s3.accessKey", "requires s3.secretKey, and the other way round")
	case s.CredentialsFile != "" && !filepath.IsAbs(s.CredentialsFile):
		k.addf("s3.credentialsFile", "%q is not an absolute path", s.CredentialsFile)
	case s.CAFile != "" && !filepath.IsAbs(s.CAFile):
		k.addf("s3.caFile", "%q is not an absolute path", s.CAFile)
	}
	if strings.HasPrefix(s.Folder, "/") || strings.Contains(s.Folder, "..") {
		k.addf("s3.folder", "%q is not a folder such as clusters/one", s.Folder)
	}
	if u, err := url.Parse(s.Proxy); err != nil || s.Proxy != "" && u.Host == "" {
		k.addf("s3.proxy", "not a URL such as http://proxy:3128")
	}
}
