package datastore

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Kind returns the kind of datastore that a server uses: the configured one, or for auto etcd if
// there is an etcd directory on the disk, and SQLite otherwise.
func Kind(cfg config.Config) config.DatastoreKind {
	paths := cfg.Paths()
	switch cfg.Datastore.Kind {
	case config.DatastoreSQLite, config.DatastoreEtcd, config.DatastoreExternal:
		return cfg.Datastore.Kind
	}
	if atomicfile.Exists(paths.Etcd) {
		return config.DatastoreEtcd
	}
	return config.DatastoreSQLite
}

// HasData reports whether this machine has the data of a cluster.
func HasData(cfg config.Config) bool {
	paths := cfg.Paths()
	return etcd.Exists(paths.Etcd) || atomicfile.Exists(paths.SQLiteFile)
}

// Check returns an error if the configuration names another datastore than the one that has this
// server's data.
func Check(cfg config.Config) error {
	paths, kind := cfg.Paths(), cfg.Datastore.Kind
	switch {
	case kind == config.DatastoreExternal && cfg.Datastore.Endpoint == "":
		return errors.New("the cluster uses an external datastore: set datastore.endpoint on each server")
	case kind == config.DatastoreSQLite && etcd.Exists(paths.Etcd):
		return fmt.Errorf("datastore.kind is sqlite, but this server's data is in etcd, in %s: set datastore.kind to auto or etcd", paths.Etcd)
	case kind == config.DatastoreExternal && etcd.Exists(paths.Etcd):
		return fmt.Errorf("datastore.endpoint is set, but this server's data is in etcd, in %s: kelp cannot move data to an external datastore; remove datastore.endpoint", paths.Etcd)
	case kind == config.DatastoreExternal && atomicfile.Exists(paths.SQLiteFile):
		return fmt.Errorf("datastore.endpoint is set, but this server's data is in SQLite, in %s: kelp cannot move data to an external datastore; remove datastore.endpoint", paths.SQLiteFile)
	case kind != config.DatastoreExternal && atomicfile.Exists(paths.ExternalFile):
		return fmt.Errorf("this server's data is in an external datastore according to %s: set datastore.endpoint", paths.ExternalFile)
	}
	return nil
}

// NeedsMove reports whether the data must be moved from SQLite to etcd before the server starts,
// because of the configuration or after RequestMove.
func NeedsMove(cfg config.Config) bool {
	paths := cfg.Paths()
	if etcd.Exists(paths.Etcd) || !atomicfile.Exists(paths.SQLiteFile) {
		return false
	}
	return cfg.Datastore.Kind == config.DatastoreEtcd || atomicfile.Exists(paths.MoveToEtcd)
}

// moveRetryDelay is the time between a failed move and the next one. Each attempt restarts the
// server.
const moveRetryDelay = 10 * time.Minute

// RequestMove makes the next start move the data to etcd. It returns an error if the configuration
// requires SQLite, or if a move failed within moveRetryDelay.
func RequestMove(cfg config.Config, now time.Time) error {
	paths := cfg.Paths()
	if Kind(cfg) == config.DatastoreExternal {
		return nil // there is nothing to move
	}
	if cfg.Datastore.Kind == config.DatastoreSQLite {
		return errors.New("the server is configured to use SQLite, which only supports a single server: set datastore.kind to auto or etcd there")
	}
	failed := moveFailureFile(paths)
	if info, err := os.Stat(failed); err == nil && now.Sub(info.ModTime()) < moveRetryDelay {
		reason, _ := os.ReadFile(failed) // the error is useful without it, too
		return fmt.Errorf("moving the server's data to etcd failed, next attempt after %s: %s", info.ModTime().Add(moveRetryDelay).Format(time.TimeOnly), reason)
	}
	return atomicfile.Write(paths.MoveToEtcd, []byte(now.UTC().Format(time.RFC3339)+"\n"), 0o600)
}

// moveFailureFile returns the file that contains the error of the last move.
func moveFailureFile(paths config.Paths) string { return paths.MoveToEtcd + ".failed" }
