package kine

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// runRemote serves an external database. It retries until the database is reachable.
func (s *Store) runRemote(ctx context.Context) error {
	if err := os.MkdirAll(filepath.Dir(s.opts.Socket), 0o700); err != nil {
		return fmt.Errorf("create directory of datastore socket: %w", err)
	}
	return poll.Loop{Every: time.Second, Warning: "waiting for the external datastore"}.Run(ctx, func(ctx context.Context) error {
		l, err := s.listen(ctx)
		if err == nil {
			<-ctx.Done()
			l.stop()
		}
		return err
	})
}
