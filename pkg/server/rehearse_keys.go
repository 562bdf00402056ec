package server

import (
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/health"
)

// checkBucketKeys returns an error if this version cannot read the file with the keys of the bucket. A
// start succeeds without them, so nothing would roll back a version that uploads no backups.
func checkBucketKeys(cfg config.Config) error {
	if !cfg.S3.Enabled() {
		return nil
	}
	return inputs.FileCheck("s3.credentialsFile", cfg.S3.CredentialsFile, health.InputRejected, readS3Keys).Run()
}
