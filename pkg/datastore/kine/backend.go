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
		return backend, err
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
	return logstructured.New(sqllog.New(writes, running, cfg)), nil
}
