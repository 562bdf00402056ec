package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// createRepository stores the first files of a repository, unless an earlier attempt has done that.
func createRepository(ctx context.Context, r restic.Repository) error {
	client, err := clientOf(r)
	if err != nil {
		return err
	}
	switch _, err := client.Read(ctx, http.MethodGet, restic.ConfigFile, nil); {
	case err == nil: // a new configuration would make its backups unreadable
		return nil
	case !errors.Is(err, peer.ErrNotFound):
		return fmt.Errorf("create repository: %w", err)
	}
	files, err := restic.NewFiles(r.Password)
	if err != nil {
		return fmt.Errorf("create repository: %w", err)
	}
	for _, f := range files {
		if _, err := client.Read(ctx, http.MethodPost, f.Name, bytes.NewReader(f.Content)); err != nil {
			return fmt.Errorf("create repository: %w", err)
		}
	}
	return nil
}
