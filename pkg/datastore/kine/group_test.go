package kine

import (
	"context"
	"database/sql"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/k3s-io/kine/pkg/drivers/generic"
	"github.com/k3s-io/kine/pkg/drivers/sqlite"
	"github.com/k3s-io/kine/pkg/server"

	"github.com/kelp-project/kelp/pkg/health"
)

// slowDisk is SQLite, but each commit waits for a value from synced.
type slowDisk struct {
	*generic.Generic
	synced chan struct{}
}

type slowTransaction struct {
	server.Transaction
	synced chan struct{}
}

func (d slowDisk) BeginTx(ctx context.Context, opts *sql.TxOptions) (server.Transaction, error) {
	tx, err := d.Generic.BeginTx(ctx, opts)
	return slowTransaction{tx, d.synced}, err
}

func (tx slowTransaction) Commit() error {
	<-tx.synced
	return tx.Transaction.Commit()
}

// sync lets one commit end, and waits for the effects.
func (d slowDisk) sync() {
	d.synced <- struct{}{}
	synctest.Wait()
}

func newSlowDisk(t *testing.T) slowDisk {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	_, dialect, err := sqlite.NewVariant(t.Context(), &running, "sqlite3", Options{File: filepath.Join(t.TempDir(), "db")}.driverConfig())
	if err != nil {
		t.Fatal(err)
	}
	return slowDisk{dialect, make(chan struct{})}
}

type outcome struct {
	returned bool
	revision int64
	err      error
}

// startCreate returns when the write waits.
func startCreate(ctx context.Context, g *groupCommit, key string, size int) *outcome {
	o := &outcome{}
	go func() {
		o.revision, o.err = g.Insert(ctx, key, true, false, 0, 0, make([]byte, size))
		o.returned = true
	}()
	synctest.Wait()
	return o
}

func TestWaitingWritesShareOneCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newSlowDisk(t)
		g := newGroupCommit(disk)
		startCreate(t.Context(), g, "/first", 1)
		impatient, leave := context.WithCancel(t.Context())
		defer leave()
		group := []*outcome{startCreate(impatient, g, "/a", 1), startCreate(t.Context(), g, "/a", 1), startCreate(t.Context(), g, "/b", 1)}
		disk.sync()

		leave() // the client of the write that commits for the others
		synctest.Wait()
		if slices.ContainsFunc(group, func(o *outcome) bool { return o.returned }) {
			t.Error("a write returned before its commit")
		}
		if revision, err := disk.CurrentRevision(t.Context()); err != nil || revision != 1 {
			t.Errorf("before the commit, readers see revision %d: %v", revision, err)
		}

		disk.sync()
		for i, revision := range []int64{2, 0, 3} {
			if want := (outcome{returned: true, revision: revision}); *group[i] != want {
				t.Errorf("write %d: %+v, want %+v", i, *group[i], want)
			}
		}
	})
}

func TestWriteThatDoesNotFitFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newSlowDisk(t)
		disk.DB.SetMaxOpenConns(1) // the limit belongs to the connection
		if _, err := disk.DB.Exec("PRAGMA max_page_count = 50"); err != nil {
			t.Fatal(err)
		}
		g := newGroupCommit(disk)
		startCreate(t.Context(), g, "/first", 1)
		before := startCreate(t.Context(), g, "/before", 1)
		large := startCreate(t.Context(), g, "/large", 1<<20)
		after := startCreate(t.Context(), g, "/after", 1)
		close(disk.synced)
		synctest.Wait()

		if large.err == nil || health.DiskFault(large.err.Error()) != health.DiskFull {
			t.Errorf("the large write: %+v", large)
		}
		if before.revision != 2 || after.revision != 3 {
			t.Errorf("the small writes: %+v, %+v", before, after)
		}
		var stored string
		err := disk.DB.QueryRow("SELECT group_concat(id || name, ' ' ORDER BY id) FROM kine").Scan(&stored)
		if want := "1/first 2/before 3/after"; stored != want {
			t.Errorf("stored %q, want %q: %v", stored, want, err)
		}
	})
}
