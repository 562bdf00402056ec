package kine

import (
	"context"
	"database/sql"
	sqldriver "database/sql/driver"
	"errors"
	"fmt"
	"sync"

	"github.com/containerd/log"
	"github.com/k3s-io/kine/pkg/drivers"
	"github.com/k3s-io/kine/pkg/drivers/generic"
	"github.com/mattn/go-sqlite3"
)

// checkpointPages is the length of the write-ahead log at which SQLite merges it into the database:
// 64 MiB instead of 4. A checkpoint writes scattered pages of the indexes, and all writes wait for
// it. Most of these pages are the same each time, so fewer checkpoints save most requests to the disk.
// kine also makes one after each compaction, which keeps the log of a quiet cluster short.
const checkpointPages = 16384

// keptLogBytes is the size to which the file of the log returns after a long query has made it grow.
const keptLogBytes = 80 << 20

// checkpointRarely gives a dialect connections with checkpointPages, until ctx ends. The data source
// name has no parameter for this, and a pragma applies to only one connection.
func checkpointRarely(ctx context.Context, running *sync.WaitGroup, dialect *generic.Generic, cfg *drivers.Config, f *files) error {
	if err := dialect.DB.Close(); err != nil {
		return fmt.Errorf("close connections of kine: %w", err)
	}
	db := sql.OpenDB(connector{sqlite: dialect.DB.Driver(), dsn: cfg.DataSourceName, files: f})
	db.SetMaxIdleConns(cfg.ConnectionPoolConfig.MaxIdle)
	db.SetConnMaxIdleTime(cfg.ConnectionPoolConfig.MaxIdleTime)
	dialect.DB = db
	f.db = db
	running.Go(func() {
		<-ctx.Done()
		_, _ = db.Exec("PRAGMA wal_checkpoint(PASSIVE)") // if it fails, the writes stay in the log
		if err := db.Close(); err != nil {
			log.G(ctx).WithError(err).Error("failed to close database")
		}
	})
	return nil
}

type connector struct {
	sqlite sqldriver.Driver
	dsn    string
	files  *files
}

// Driver implements driver.Connector.
func (c connector) Driver() sqldriver.Driver { return c.sqlite }

// Connect implements driver.Connector.
func (c connector) Connect(ctx context.Context) (sqldriver.Conn, error) {
	conn, err := c.sqlite.Open(c.dsn)
	if err != nil {
		return nil, err
	}
	pragma := fmt.Sprintf("PRAGMA wal_autocheckpoint = %d; PRAGMA journal_size_limit = %d", checkpointPages, keptLogBytes)
	if _, err := conn.(sqldriver.ExecerContext).ExecContext(ctx, pragma, nil); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	following := &connection{SQLiteConn: conn.(*sqlite3.SQLiteConn), files: c.files}
	if err := following.followChunk(); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return following, nil
}
