package server

import (
	"context"
	"errors"
	"io"

	"github.com/opencontainers/go-digest"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func imageUse(s *subsystems) supervisor.Component {
	return supervisor.Component{Name: names.ImageUse, After: []string{names.APIServer}, Run: func(ctx context.Context) error {
		return imagestore.RecordUse(ctx, s.documents, s.connect)
	}}
}

// imageBackup returns where a server gets the imported images that no server has. A drill reads the
// backups of the original.
func imageBackup(s *subsystems) imagestore.Opener {
	return func(ctx context.Context, blob digest.Digest) (io.ReadCloser, error) {
		open := restore.ImageSource(s.backupConfig(), s.connect)
		if open == nil {
			return nil, errors.New("the cluster has no bucket or directory for backups")
		}
		return open(ctx, blob)
	}
}
