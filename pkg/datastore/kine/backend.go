package kine

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/k3s-io/kine/pkg/drivers"
	"github.com/k3s-io/kine/pkg/drivers/sqlite"
	"github.com/k3s-io/kine/pkg/logstructured"
	"github.com/k3s-io/kine/pkg/logstructured/sqllog"
	"github.com/k3s-io/kine/pkg/query"
	"github.com/k3s-io/kine/pkg/server"
)

// open opens the database, which is closed when ctx ends.
func (o Options) open(ctx context.Context, running *sync.WaitGroup, f *files) (server.Backend, error) {
	cfg := o.driverConfig()
	if o.Remote != nil {
		_, backend, err := drivers.New(ctx, running, cfg)
		return backend, err
	}
	_, dialect, err := sqlite.NewVariant(ctx, running, "sqlite3", cfg)
	if err != nil {
		return nil, err
	}
	dialect.PostCompactSQL = query.New("PRAGMA wal_checkpoint(FULL)", query.Options{ParamCharacter: "?"}, "PostCompactSQL")
	if err := checkpointRarely(ctx, running, dialect, cfg, f); err != nil {
		return nil, err
	}
	writes := newGroupCommit(dialect)
	if o.Room != nil {
		// The log and its index exist only after a query.
		if _, err := dialect.DB.ExecContext(ctx, "SELECT 1 FROM kine LIMIT 1"); err != nil {
			return nil, fmt.Errorf("read database: %w", err)
		}
		f.take()
		writes.files = f
		release := o.Room.Keep(filepath.Dir(o.File), f)
		running.Go(func() {
			<-ctx.Done()
			release()
		})
	}
	shrinker{db: dialect.DB, file: o.File, turn: writes.turn}.start(ctx, running)
	return logstructured.New(sqllog.New(writes, running, cfg)), nil
}
