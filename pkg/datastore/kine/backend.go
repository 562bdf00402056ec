package kine

import (
	"context"
	"sync"

	"github.com/k3s-io/kine/pkg/drivers"
	"github.com/k3s-io/kine/pkg/drivers/sqlite"
	"github.com/k3s-io/kine/pkg/logstructured"
	"github.com/k3s-io/kine/pkg/logstructured/sqllog"
	"github.com/k3s-io/kine/pkg/server"
)

// open opens the database, which is closed when ctx ends.
func (o Options) open(ctx context.Context, running *sync.WaitGroup) (server.Backend, error) {
	cfg := o.driverConfig()
	if o.Remote != nil {
		_, backend, err := drivers.New(ctx, running, cfg)
		if err != nil {
			return nil, err
		}
		return &sharedBackend{Backend: backend, running: running}, nil
	}
	_, dialect, err := sqlite.NewVariant(ctx, running, "sqlite3", cfg)
	if err != nil {
		return nil, err
	}
	if err := checkpointRarely(ctx, running, dialect, cfg); err != nil {
		return nil, err
	}
	writes := newGroupCommit(dialect)
	shrinker{db: dialect.DB, file: o.File, turn: writes.turn}.start(ctx, running)
	return logstructured.New(exactLog{Log: sqllog.New(writes, running, cfg), database: dialect}), nil
}

// exactLog does not use kine's cached revision, which lags behind acknowledged writes if they were
// concurrent (0.17.8). Consistent reads of the API server would then wait for the next write.
type exactLog struct {
	logstructured.Log
	database server.Dialect
}

// CurrentRevision returns the revision of the last committed write.
func (l exactLog) CurrentRevision(ctx context.Context) (int64, error) {
	return l.database.CurrentRevision(ctx)
}
