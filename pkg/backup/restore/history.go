package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/containerd/log"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// history is a snapshot, and what is known about the time after it.
type history struct {
	saved moment
	later []moment // the newest first
	// replaced is the datastore of this server if it has the same cluster, but is not among the later moments. Its disk
	// may have gone back in time, so it can still know of a revocation.
	replaced *moment
}

// historyReader collects a history.
type historyReader struct {
	history
	cfg        config.Config
	snapshot   *snapshotfile.Snapshot
	bundled    bundle.Keys // those of the snapshot, if the token has opened it
	namespaces map[string]bool
	seen       map[string]bool // the names of snapshot files
}

// readHistory reads a snapshot, the datastore that it replaces, and the later snapshots. Only the snapshot must be
// readable. A drill has no later times.
func readHistory(ctx context.Context, cfg config.Config, s *snapshotfile.Snapshot, bundled bundle.Keys, opts Options) (history, error) {
	saved, err := readMoment(s.Keys(), func(string) bool { return true })
	saved.position = position{s.Cluster, s.Epoch, s.Revision}
	if err != nil || opts.Drill {
		return history{saved: saved}, err
	}
	r := &historyReader{history: history{saved: saved}, cfg: cfg, snapshot: s, bundled: bundled, namespaces: saved.claimNamespaces(), seen: map[string]bool{}}
	if err := r.addDatastore(ctx); err != nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).Warn("failed to read the current data, comparing the snapshot only with later snapshots")
	}
	r.addSnapshots(ctx, opts.Source)
	slices.SortStableFunc(r.later, func(a, b moment) int { return b.compare(a.position) })
	return r.history, ctx.Err()
}

func (r *historyReader) wanted(namespace string) bool { return r.namespaces[namespace] }

func (r *historyReader) addDatastore(ctx context.Context) error {
	if !datastore.HasData(r.cfg) {
		return nil
	}
	m, err := r.readDatastore(ctx)
	if err != nil || m.cluster != r.saved.cluster {
		return err
	}
	var pending volumes.Recovery
	if _, err := atomicfile.ReadJSON(r.cfg.Paths().VolumeRecovery, &pending); err == nil && pending.RollBack && len(pending.Submitted) == 0 {
		m.objects = nil // the last restore has not taken the data back yet, so these images have written nothing
	}
	if m.follows(r.saved.position) {
		r.later = append(r.later, m)
	} else {
		r.replaced = &m
	}
	return nil
}

// readDatastore reads a copy, so that a restore that stops has changed nothing.
func (r *historyReader) readDatastore(ctx context.Context) (m moment, err error) {
	to := TargetOf(r.cfg)
	if err := checkReadable(to.Paths); err != nil {
		return m, err
	}
	epoch, err := fencing.Current(to.Paths)
	if err != nil {
		return m, err
	}
	dir := to.Paths.SQLite
	if to.Datastore.Kind() == config.DatastoreEtcd {
		dir = "" // ReadStopped always copies the data of etcd
		if err := r.renewCertificates(ctx); err != nil {
			return m, err
		}
	}
	err = to.Datastore.ReadStopped(ctx, dir, func(ctx context.Context, ds *datastore.Datastore, client *clientv3.Client) error {
		m, err = r.readSource(ctx, ds.Source(client))
		return err
	})
	m.epoch = epoch
	return m, err
}

// renewCertificates lets the copy of etcd start on a server that was stopped for long.
func (r *historyReader) renewCertificates(ctx context.Context) error {
	has, err := bundle.Installed(r.cfg.Paths())
	if err != nil {
		return err
	}
	if !has {
		return errors.New("etcd needs the cluster's keys, which this machine does not have")
	}
	return pki.New(r.cfg).Ensure(ctx)
}

func (r *historyReader) readSource(ctx context.Context, from records.Source) (moment, error) {
	var revision int64
	m, err := readMoment(func(yield func(*mvccpb.KeyValue, error) bool) {
		if err := records.Pages(ctx, from, func(at int64, page []*mvccpb.KeyValue) error {
			revision = at
			for _, kv := range page {
				yield(kv, nil) // readMoment stops only at an error
			}
			return nil
		}); err != nil {
			yield(nil, err)
		}
	}, r.wanted)
	m.revision = revision
	return m, err
}

// checkReadable returns an error for the data of a newer version.
func checkReadable(p config.Paths) error {
	if newer := datastore.NewerEtcdData(p, datastore.EtcdVersion()); newer.Version != "" {
		return fmt.Errorf("the data requires etcd %s", newer.Version)
	}
	return datadir.CheckNotNewer(p)
}
