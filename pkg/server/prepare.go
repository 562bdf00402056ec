package server

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/containerd/log"
	"golang.org/x/time/rate"

	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
)

// progressInterval is how often the wait for an external datastore is logged.
const progressInterval = 10 * time.Second

// prepareDatastore migrates the data to etcd if that was requested. With an external datastore it
// shares the cluster's keys. It reports whether other servers may join or rejoin at any moment:
// after a migration for another server, a restore or a reset.
func prepareDatastore(ctx context.Context, cfg config.Config) (serversExpected bool, err error) {
	if datastore.Kind(cfg) == config.DatastoreExternal {
		return false, prepareExternal(ctx, cfg)
	}
	if datastore.NeedsMove(cfg) {
		if serversExpected, err = migrateToEtcd(ctx, cfg); err != nil || ctx.Err() != nil {
			return false, err
		}
	}
	current, err := fencing.Current(cfg.Paths())
	if err != nil {
		return false, err
	}
	return serversExpected || current.ID != "", datastore.ArchiveSQLite(cfg, time.Now())
}

// migrateToEtcd migrates the data from SQLite to etcd, and reports whether another server has
// requested it.
func migrateToEtcd(ctx context.Context, cfg config.Config) (requested bool, err error) {
	// The etcd member needs its certificates.
	if err := pki.New(cfg).Ensure(ctx); err != nil {
		return false, err
	}
	process.NotifyStatus("migrating data from SQLite to etcd")
	requested = cfg.Datastore.Kind != config.DatastoreEtcd
	if !requested { // addServer saves a snapshot itself
		if _, err := save.Offline(ctx, save.SourceOf(cfg), store.BeforeMove); err != nil {
			log.G(ctx).WithError(err).Warn("failed to save snapshot before migration, keeping the SQLite files")
		}
	}
	return requested, datastore.Move(ctx, cfg)
}

// prepareExternal waits for the external datastore and exchanges the cluster's keys with the other
// servers through it.
func prepareExternal(ctx context.Context, cfg config.Config) error {
	ds := datastore.New(cfg)
	running, stop := context.WithCancel(ctx)
	var done sync.WaitGroup
	defer done.Wait()
	defer stop()
	done.Go(func() {
		if err := ds.Run(running); err != nil {
			log.G(ctx).WithError(err).Error("failed to connect to external datastore")
		}
	})
	report := rate.Sometimes{Interval: progressInterval}
	if err := poll.Forever(ctx, func(ctx context.Context) error {
		err := ds.Ready(ctx)
		if err != nil {
			report.Do(func() {
				process.NotifyWaiting("waiting for external datastore", 3*progressInterval)
				log.G(ctx).WithError(err).Info("waiting for external datastore")
			})
		}
		return err
	}); err != nil {
		return err
	}
	documents := state.Open(cfg)
	defer documents.Close()
	if err := checkNotEmptied(ctx, cfg, ds); err != nil {
		return err
	}
	if err := checkExternalFormat(ctx, &formats.Migrator{Config: cfg, Documents: documents, Datastore: ds.Client}); err != nil {
		return err
	}
	if err := bundle.Share(ctx, cfg, documents, func(ctx context.Context) error {
		if err := pki.New(cfg).Ensure(ctx); err != nil {
			return err
		}
		return token.Ensure(cfg)
	}); err != nil {
		return err
	}
	file := cfg.Paths().ExternalFile
	if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	_, err := atomicfile.WriteIfChanged(file, []byte("This server's data is in an external datastore: datastore.endpoint in its configuration.\n"), 0o600)
	return err
}

// checkNotEmptied returns an error if the external datastore of a server that has used one is empty.
func checkNotEmptied(ctx context.Context, cfg config.Config, ds *datastore.Datastore) error {
	file := cfg.Paths().ExternalFile
	if !atomicfile.Exists(file) {
		return nil
	}
	if empty, err := ds.Empty(ctx); err != nil || !empty {
		return err
	}
	return fmt.Errorf("the external datastore is empty, but this server's cluster was in it: correct datastore.endpoint, or restore the database; "+
		"to create an empty cluster there, run: rm %s", file)
}
