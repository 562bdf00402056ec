package datastore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/log"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/datastore/kine"
	"github.com/kelp-project/kelp/pkg/datastore/migrate"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

// openTimeout is how long a datastore may take to become ready. Reading a write-ahead log of a
// gigabyte takes less.
const openTimeout = 2 * time.Minute

// Move copies the data from SQLite to a new etcd member, and verifies the copy. The final rename of
// the member's directory completes it; if interrupted earlier, it starts over. A move that was
// requested with RequestMove and fails is only logged, and SQLite remains in use.
func Move(ctx context.Context, cfg config.Config) error {
	return moveTo(ctx, cfg, cfg.Paths(), EtcdInputs(cfg, cfg.Paths()))
}

func moveTo(ctx context.Context, cfg config.Config, paths config.Paths, in etcd.Inputs) error {
	began := time.Now()
	log.G(ctx).WithField("path", paths.SQLiteFile).Info("moving datastore from SQLite to etcd")
	keys, err := move(ctx, paths, in)
	if ctx.Err() != nil {
		return nil // stopped: the next start retries the move
	}
	if err != nil && cfg.Datastore.Kind == config.DatastoreEtcd {
		return fmt.Errorf("move datastore from SQLite to etcd: %w; no data was changed", err)
	}
	if err != nil {
		log.G(ctx).WithError(err).Error("failed to move datastore to etcd, keeping SQLite")
		return errors.Join(atomicfile.Write(moveFailureFile(paths), []byte(err.Error()), 0o600), os.Remove(paths.MoveToEtcd))
	}
	log.G(ctx).WithField("count", keys).WithField("duration", time.Since(began).Round(time.Millisecond).String()).Info("moved datastore to etcd")
	return nil
}

func move(ctx context.Context, paths config.Paths, in etcd.Inputs) (keys int, err error) {
	final, scratch := in.Dir, in.Dir+".scratch"
	in.Dir = final + ".new"
	for _, dir := range []string{in.Dir, scratch} {
		if err := os.RemoveAll(dir); err != nil {
			return 0, fmt.Errorf("remove files of an interrupted move: %w", err)
		}
	}
	defer os.RemoveAll(scratch)

	original, err := newSQLite(paths).readAll(ctx)
	if err != nil {
		return 0, err
	}
	if err := migrate.Write(original.Revision, original.All(), firstMember(in), scratch); err != nil {
		return 0, fmt.Errorf("write etcd data: %w", err)
	}
	copied, err := newEtcd(in, paths).readAll(ctx)
	if err != nil {
		return 0, err
	}
	if err := records.Compare(original, copied); err != nil {
		return 0, err
	}
	if err := atomicfile.SyncFileSystem(in.Dir); err != nil { // etcd syncs its files, but not all directories
		return 0, err
	}
	if err := os.Rename(in.Dir, final); err != nil {
		return 0, fmt.Errorf("rename etcd data directory: %w", err)
	}
	return len(original.Keys), atomicfile.SyncDir(filepath.Dir(final))
}

// readAll runs the datastore and returns all of its keys.
func (d *Datastore) readAll(ctx context.Context) (data records.Data, err error) {
	err = d.WithClient(ctx, func(ctx context.Context, client *clientv3.Client) (err error) {
		data, err = records.Read(ctx, d.Source(client))
		return err
	})
	return data, err
}

// Source returns the datastore as a source of records.
func (d *Datastore) Source(client *clientv3.Client) records.Source {
	_, behindKine := d.backend.(*kine.Store)
	return records.Source{Client: client, Kine: behindKine}
}

// WithClient runs the datastore while do uses a client of it.
func (d *Datastore) WithClient(ctx context.Context, do func(context.Context, *clientv3.Client) error) error {
	inner, stop := context.WithCancel(ctx)
	defer stop()
	var running errgroup.Group
	running.Go(func() error {
		defer stop() // ends the wait for a datastore that failed
		return d.Run(inner)
	})
	err := poll.Until(inner, openTimeout, d.Ready)
	if err == nil {
		var client *clientv3.Client
		if client, err = d.endpoint.Client(); err == nil {
			err = errors.Join(do(inner, client), client.Close())
		}
	}
	stop()
	return errors.Join(err, running.Wait())
}

// ArchiveSQLite renames the directory of SQLite after a move to etcd, so that no later start uses
// the old data.
func ArchiveSQLite(cfg config.Config, now time.Time) error {
	paths := cfg.Paths()
	if Kind(cfg) != config.DatastoreEtcd || !atomicfile.Exists(paths.SQLite) {
		return nil
	}
	// Kind reports etcd also for an empty directory.
	if atomicfile.Exists(paths.SQLiteFile) && !etcd.Exists(paths.Etcd) {
		return fmt.Errorf("this server's data is in SQLite, and %s has no data of etcd: mount its disk, or remove that directory", paths.Etcd)
	}
	archive := paths.SQLite + ".before-etcd-" + now.UTC().Format("20060102T150405Z")
	if err := os.Rename(paths.SQLite, archive); err != nil {
		return fmt.Errorf("archive SQLite data: %w", err)
	}
	for _, file := range []string{paths.MoveToEtcd, moveFailureFile(paths)} {
		if err := atomicfile.Remove(file); err != nil {
			return err
		}
	}
	return atomicfile.SyncDir(filepath.Dir(paths.SQLite))
}
