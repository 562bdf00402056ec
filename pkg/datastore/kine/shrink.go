package kine

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// minUnusedBytes is the least gain for which a database is rewritten, as for etcd.
	minUnusedBytes = 64 << 20
	// shrinkWhileServing and shrinkAtStart limit a rewrite. Writes wait for it, so one that takes longer
	// is rolled back.
	shrinkWhileServing = 10 * time.Second
	shrinkAtStart      = time.Minute
)

// sizesQuery returns the bytes of all pages of the database, and those of its unused pages.
const sizesQuery = "SELECT page_count * page_size, freelist_count * page_size FROM pragma_page_count, pragma_freelist_count, pragma_page_size"

// shrinker gives the space of a SQLite database back when most of it is unused.
type shrinker struct {
	db   *sql.DB
	file string
	turn chan struct{} // that of groupCommit
}

// start shrinks the database now, and then whenever that is due, until ctx ends.
func (s shrinker) start(ctx context.Context, running *sync.WaitGroup) {
	if err := s.shrink(ctx, shrinkAtStart); err != nil {
		log.G(ctx).WithError(err).Warn("failed to shrink database")
	}
	running.Go(func() {
		loop := poll.Loop{Every: time.Minute, Backoff: poll.Backoff{Min: time.Hour, Max: 24 * time.Hour}, Warning: "failed to shrink database"}
		poll.Pause(ctx, loop.Every)
		_ = loop.Run(ctx, func(ctx context.Context) error { return s.shrink(ctx, shrinkWhileServing) }) // no error is permanent
	})
}

func worthShrinking(size, unused int64) bool { return unused >= minUnusedBytes && unused > size/2 }

// shrink rewrites the database in one transaction, so a crash leaves it intact. Reads go on meanwhile.
func (s shrinker) shrink(ctx context.Context, limit time.Duration) error {
	var size, unused int64
	if err := s.db.QueryRowContext(ctx, sizesQuery).Scan(&size, &unused); err != nil {
		return fmt.Errorf("get unused space of %s: %w", s.file, err)
	}
	if !worthShrinking(size, unused) {
		return nil
	}
	if err := s.checkRoom(size - unused); err != nil {
		return err
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// The files shrink with the checkpoint. If a query prevents this one, they do with the next.
	if _, err := s.db.ExecContext(limited, "VACUUM; PRAGMA wal_checkpoint(TRUNCATE)"); err != nil {
		return fmt.Errorf("rewrite %s within %s: %w", s.file, limit, err)
	}
	log.G(ctx).WithField("size", size-unused).WithField("duration", time.Since(began).Round(time.Millisecond)).Info("shrank database")
	return nil
}

// checkRoom returns an error if a rewrite could fill a disk. SQLite writes the data to a temporary file,
// and from there to its log.
func (s shrinker) checkRoom(used int64) error {
	need := used * 5 / 2
	for _, dir := range []string{filepath.Dir(s.file), os.TempDir()} {
		space, err := disk.Measure(dir)
		if err != nil {
			return err
		}
		if space.Total > 0 && space.Free < need {
			return fmt.Errorf("rewrite %s: %s must be free in %s", s.file, printable.Size(need), dir)
		}
	}
	return nil
}
