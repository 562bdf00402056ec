package server

import (
	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
)

// imageBackup returns where a server gets the imported images that no server has, or nil. A drill reads
// the bucket of the original.
func imageBackup(s *subsystems) imagestore.Opener {
	return restore.ImageSource(s.config.Paths(), s.configured.S3, s.connect)
}
