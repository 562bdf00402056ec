package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	clientv3 "go.etcd.io/etcd/client/v3"
	utilversion "k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/cluster/fencing"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
	"github.com/kelp-project/kelp/pkg/version"
)

// RestoreRecord describes the last restore.
type RestoreRecord struct {
	File     string    `json:"file"`
	SHA256   string    `json:"sha256"`   // of the content of the snapshot
	Revision int64     `json:"revision"` // of the new datastore
	At       time.Time `json:"at"`
	Kept     []string  `json:"kept"` // the backup directories
	// Repeatable is set by the first start without a restore flag. From then on the flag may
	// restore the same snapshot again.
	Repeatable bool `json:"settled,omitempty"`
}

// FinishRecovery records that a server started without a flag for a restore or reset. A flag of a
// later start is a new request.
func FinishRecovery(paths config.Paths) error {
	if err := atomicfile.Remove(paths.Reset); err != nil {
		return err
	}
	r, ok, err := LastRestore(paths)
	if err != nil || !ok || r.Repeatable {
		return err
	}
	r.Repeatable = true
	return atomicfile.WriteJSON(paths.Restored, r)
}

// LastRestore returns the record of the last restore. Ok is false if there was none.
func LastRestore(paths config.Paths) (r RestoreRecord, ok bool, err error) {
	ok, err = atomicfile.ReadJSON(paths.Restored, &r)
	return r, ok, err
}

// Restore replaces the datastore by the content of a snapshot. kelp must be stopped. It first
// checks everything that can be checked, then builds and verifies the new datastore next to the old
// one, and swaps them. The old data is kept in a backup directory. A machine without the cluster's
// keys needs the server token in the configuration.
func Restore(ctx context.Context, cfg config.Config, file string) (RestoreRecord, error) {
	s, err := snapshotfile.Open(file)
	if err != nil {
		return RestoreRecord{}, err
	}
	keys, err := check(cfg, s)
	if err != nil {
		return RestoreRecord{}, err
	}
	log.G(ctx).WithField("path", file).WithField("revision", s.Revision).WithField("count", s.Summary.Keys).Info("restoring snapshot")
	last, _, err := LastRestore(cfg.Paths())
	if err != nil {
		return RestoreRecord{}, err
	}
	undo, err := install(cfg.Paths(), keys)
	if err == nil && s.Format == 1 {
		log.G(ctx).WithField("path", file).Warn("snapshot has format 1, which has no authentication code: kelp cannot detect whether its objects were modified")
		err = formats.KeepRestoredKey(cfg.Paths(), keys[serviceAccountKey])
	}
	if err != nil {
		return RestoreRecord{}, errors.Join(err, undo())
	}
	r, err := restore(ctx, cfg, s, max(s.Revision, last.Revision))
	if err != nil {
		err = errors.Join(err, undo())
	}
	return r, err
}

// install writes the keys that authenticate returned. A server keeps its own keys, and adds those
// that decrypt the content of the snapshot.
func install(p config.Paths, keys bundle.Keys) (undo func() error, err error) {
	has, err := bundle.Installed(p)
	switch {
	case err != nil || keys == nil:
		return func() error { return nil }, err
	case has:
		return func() error { return pki.RemoveRestoredSealingKeys(p) }, pki.AddRestoredSealingKeys(p, keys.SealingKeys())
	}
	return func() error { return bundle.Remove(p) }, keys.Install(p)
}

func restore(ctx context.Context, cfg config.Config, s *snapshotfile.Snapshot, revision int64) (RestoreRecord, error) {
	if err := pki.New(cfg).Ensure(ctx); err != nil { // for the etcd member
		return RestoreRecord{}, err
	}
	var live Entry
	err := preflight.CheckNotNewer(cfg) // this version cannot read the data of a newer one
	if newer := datastore.NewerEtcdData(cfg.Paths(), datastore.EtcdVersion()); newer.Version != "" {
		err = fmt.Errorf("the data requires etcd %s", newer.Version)
	}
	if err == nil {
		live, err = SaveOffline(ctx, cfg, BeforeRestore)
	}
	switch {
	case ctx.Err() != nil:
		return RestoreRecord{}, ctx.Err()
	case err != nil:
		log.G(ctx).WithError(err).Warn("failed to save a snapshot of the current data, keeping its files only")
	}
	kind := datastore.Kind(cfg)
	at, err := datastore.Build(ctx, cfg, kind, datastore.Content{Revision: max(revision, live.Revision), Keys: s.Keys()})
	if err != nil {
		return RestoreRecord{}, fmt.Errorf("restore snapshot %s: %w; no data was changed", s.File, err)
	}
	last, err := fencing.Current(cfg.Paths())
	if err != nil {
		return RestoreRecord{}, err
	}
	if s.Epoch.Supersedes(last) { // a new machine has none
		last = s.Epoch
	}
	now := time.Now()
	r := RestoreRecord{File: s.File, SHA256: s.SHA256, Revision: at, At: now.UTC().Truncate(time.Second)}
	if r.Kept, err = datastore.Swap(cfg, kind, last, "restore", now); err != nil {
		return RestoreRecord{}, err
	}
	log.G(ctx).WithField("path", strings.Join(r.Kept, " ")).WithField("name", kind).Info("restored snapshot, old data is in the backup directories")
	// The snapshot can be that of a cluster with other settings.
	if err := atomicfile.Remove(cfg.Paths().LastConfig); err != nil {
		return r, err
	}
	// The version file is about the data that was replaced, which can be that of a newer release.
	if preflight.Established(cfg) {
		if err := preflight.WriteVersion(cfg); err != nil {
			return r, err
		}
	}
	return r, atomicfile.WriteJSON(cfg.Paths().Restored, r)
}

// SaveOffline saves a pinned snapshot of the data on the disk of a stopped server. It returns an
// empty Entry if there is no data.
func SaveOffline(ctx context.Context, cfg config.Config, reason string) (e Entry, err error) {
	if !datastore.HasData(cfg) {
		return Entry{}, nil
	}
	err = datastore.ReadOffline(ctx, cfg, func(ctx context.Context, ds *datastore.Datastore, client *clientv3.Client) error {
		e, err = save(ctx, cfg, ds, client, Request{Name: reason, Reason: reason, Pinned: true, Dir: Dir(cfg.SnapshotDir()), Exclusive: true})
		return err
	})
	return e, err
}

// check returns an error if the snapshot cannot be restored on this machine. It returns the
// cluster's keys if the machine lacks them.
func check(cfg config.Config, s *snapshotfile.Snapshot) (bundle.Keys, error) {
	if datastore.Kind(cfg) == config.DatastoreExternal {
		return nil, errors.New("snapshots cannot be restored into an external datastore: use its own tools, or remove datastore.endpoint to restore into a local datastore")
	}
	if err := errors.Join(versions(s), settings(cfg, s)); err != nil {
		return nil, err
	}
	return authenticate(cfg, s)
}

// versions returns an error if the snapshot was made with a newer minor release of Kubernetes,
// whose objects this one may not support.
func versions(s *snapshotfile.Snapshot) error {
	mine, err := utilversion.ParseGeneric(version.KubernetesVersion)
	if err != nil {
		return fmt.Errorf("parse version %s: %w", version.KubernetesVersion, err)
	}
	its, err := utilversion.ParseGeneric(s.Kubernetes)
	if err != nil {
		return fmt.Errorf("snapshot %s: parse Kubernetes version %q: %w", s.File, s.Kubernetes, err)
	}
	if its.Major() > mine.Major() || its.Minor() > mine.Minor() {
		return fmt.Errorf("snapshot %s was made with Kubernetes %s, but this kelp has %s: restore it with kelp %s", s.File, s.Kubernetes, version.KubernetesVersion, s.Kelp)
	}
	return nil
}

// settings returns an error if the configuration contradicts the cluster's settings, such as
// address ranges, which are part of the restored objects.
func settings(cfg config.Config, s *snapshotfile.Snapshot) error {
	var problems []error
	mine := cfg.ClusterSettings()
	for _, f := range config.Fields() {
		its, found := s.Settings[f.Path]
		if !found || f.Scope != "cluster" || f.Change != "never" || strings.HasPrefix(f.Path, "datastore.") || slices.Equal(its, mine[f.Path]) {
			continue
		}
		problems = append(problems, fmt.Errorf("snapshot %s: the cluster has %s %s, but this machine is configured with %s: use the cluster's value", s.File, f.Path, strings.Join(its, ","), strings.Join(mine[f.Path], ",")))
	}
	return errors.Join(problems...)
}
