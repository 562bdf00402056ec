package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// createRepository stores the first files of a repository. It refuses one that has a key, because another
// configuration would make its backups unreadable.
func createRepository(ctx context.Context, r restic.Repository) error {
	client, err := clientOf(r)
	if err != nil {
		return err
	}
	var keys []struct{ Name string }
	if err := client.Call(ctx, http.MethodGet, "keys/", nil, &keys); err != nil {
		return fmt.Errorf("create repository: list keys: %w", err)
	}
	if len(keys) > 0 {
		return errors.New("create repository: it exists already")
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
