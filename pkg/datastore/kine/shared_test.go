package kine

import (
	"context"
	"database/sql"
	"path/filepath"
	"sync"
	"testing"
)

// The trigger is another server that writes between a write of this one and its next poll.
const writeAfterOwn = `CREATE TRIGGER other AFTER INSERT ON kine WHEN NEW.name = '/registry/own' BEGIN
	INSERT INTO kine(name, created, deleted, create_revision, prev_revision, lease, value) VALUES('/registry/other', 1, 0, 0, NEW.id, 0, 'value');
END`

func TestRevisionFollowsWritesOfAnotherServer(t *testing.T) {
	t.Parallel()
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	dsn := Options{File: filepath.Join(t.TempDir(), "state.db")}.dsn()
	backend, err := Options{Remote: &Remote{Endpoint: "sqlite://" + dsn}}.open(ctx, &running, &files{})
	if err == nil {
		err = backend.Start(ctx)
	}
	if err != nil {
		t.Fatal(err)
	}
	db, err := sql.Open("sqlite3", dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.ExecContext(ctx, writeAfterOwn); err != nil {
		t.Fatal(err)
	}
	watch := backend.Watch(ctx, 0)
	own, err := backend.Create(ctx, "/registry/own", []byte("value"), 0)
	if err != nil {
		t.Fatal(err)
	}
	for batch := range watch.Eventc {
		if batch.CurrentRev > own {
			break
		}
	}
	if got, err := backend.CurrentRevision(ctx); got != own+1 || err != nil {
		t.Errorf("got revision %d and %v after a watch has received %d", got, err, own+1)
	}
}
