package restore

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/backup/versions"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/pki/format1"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
)

// Target is the machine whose data a restore or a reset replaces.
type Target struct {
	Paths     config.Paths
	Node      string
	Keys      backup.Keyring
	Datastore backup.Datastore
	current   save.Source // for a snapshot of the data that is replaced
}

// TargetOf returns the machine of a configuration.
func TargetOf(cfg config.Config) Target {
	return Target{cfg.Paths(), cfg.Node.Name, backup.KeyringOf(cfg), backup.DatastoreOf(cfg), save.SourceOf(cfg)}
}

// Record describes the last restore.
type Record struct {
	File     string    `json:"file"`
	SHA256   string    `json:"sha256"`   // of the content of the snapshot
	Revision int64     `json:"revision"` // of the new datastore
	At       time.Time `json:"at"`
	Kept     []string  `json:"kept"` // the backup directories
	// Repeatable is set by the first start without a restore flag. From then on the flag may
	// restore the same snapshot again.
	Repeatable bool `json:"settled,omitempty"`
	// Source is the name, path or URL that the user gave.
	Source string `json:"source,omitempty"`
	// Removed are the machines that this and earlier restores have found to be lost.
	Removed []string `json:"removed,omitempty"`

	Report  Report  `json:"-"`
	Revoked Revoked `json:"-"`
}

// Options are the choices of the user.
type Options struct {
	Source     string         // the argument of store.Fetch
	ConfigFile string         // the path of the configuration file, "" for the default
	Origins    config.Origins // of the configuration
	// KeepServers keeps the other servers in the cluster after a restore on a new machine.
	KeepServers bool
	// RemoveAgents treats all agents as lost.
	RemoveAgents bool
	// RollBackVolumes also replaces the data of volumes that still exist.
	RollBackVolumes bool
	// KeepNewerData lets older images start on data that newer images have written.
	KeepNewerData bool
	// Prefer is PreferBackup if a missing volume gets its newest backup, instead of its newest copy.
	Prefer copies.Preference
	// Drill makes an isolated copy of the cluster. Its pods may reach only the networks in DrillAllow.
	Drill      bool
	DrillAllow []netip.Prefix
	// TakeOver restores on a new machine even if a server of the cluster still responds.
	TakeOver bool
	// Attended is set by a command. Otherwise a service repeats the restore until it succeeds.
	Attended bool
	// Confirm asks the user once the snapshot is known to fit. Its error ends the restore. It may be nil.
	Confirm func() error
	// Choose asks the user whether the data goes back with the images, or stays. If it is nil, the restore stops instead.
	Choose func(*versions.Error) (takeBack bool, err error)
	// ReplaceReplicas lets RollBackVolumes replace the data of replicas. Otherwise ConfirmReplicas must agree; it may be nil.
	ReplaceReplicas bool
	ConfirmReplicas func(replicas.Error) error
	// Inputs checks the inputs of the next start. It may be nil.
	Inputs Inputs

	evicted []string // the members in the snapshot that were evicted later
}

// lastRecord returns the record of the last restore. Ok is false if there was none.
func lastRecord(paths config.Paths) (r Record, ok bool, err error) {
	ok, err = atomicfile.ReadJSON(paths.Restored, &r)
	return r, ok, err
}

// Run replaces the datastore by the content of a snapshot. kelp must be stopped. It first
// checks everything that can be checked, then builds and verifies the new datastore next to the old
// one, and swaps them. The old data is kept in a backup directory. A machine without the cluster's
// keys needs the server token in the configuration. A new machine also gets the settings and files of
// the snapshot, so the caller must load its configuration again.
func Run(ctx context.Context, cfg config.Config, file string, opts Options) (Record, error) {
	converted, remove, err := Convert(ctx, TargetOf(cfg), file)
	if err != nil {
		return Record{}, err
	}
	defer remove()
	s, keys, err := check(TargetOf(cfg), converted)
	if err != nil {
		return Record{}, err
	}
	last, _, err := lastRecord(cfg.Paths())
	if err != nil {
		return Record{}, err
	}
	h, err := readHistory(ctx, cfg, s, keys, opts)
	if err != nil {
		return Record{}, err
	}
	revoked, err := h.planRevocations(cfg, keys, opts, last)
	if err != nil {
		return Record{}, err
	}
	opts.evicted = revoked.Machines
	m := &setup{cfg: cfg, snapshot: s, opts: opts}
	if err := m.plan(last); err != nil {
		return Record{}, err
	}
	if err := checkSettings(m.cfg, s); err != nil {
		return Record{}, err
	}
	if m.opts, err = m.decide(h); err != nil {
		return Record{}, err
	}
	m.report.RollBack = m.opts.RollBackVolumes
	if err := m.confirmReplicas(h); err != nil {
		return Record{}, err
	}
	if opts.Confirm != nil {
		if err := opts.Confirm(); err != nil {
			return Record{}, err
		}
	}
	if err := m.checkIsolation(ctx); err != nil {
		return Record{}, err
	}
	if err := m.checkOriginal(ctx, keys); err != nil {
		return Record{}, err
	}
	log.G(ctx).WithField("path", file).WithField("revision", s.Revision).WithField("count", s.Summary.Keys).Info("restoring snapshot")
	undo, err := install(cfg.Paths(), keys)
	if err == nil && s.Format == 1 {
		log.G(ctx).WithField("path", file).Warn("snapshot has format 1, which has no authentication code: kelp cannot detect whether its objects were modified")
		err = format1.KeepRestoredKey(cfg.Paths(), keys[backup.ServiceAccountKey])
	}
	undoCAs := func() error { return nil }
	if err == nil {
		undoCAs, err = revoked.adoptCAs(ctx, m.cfg, keys, s.CAHash)
	}
	if err == nil && revoked.rotatedServer {
		err = token.TolerateConfigured(cfg)
	}
	r := Record{File: file, SHA256: s.SHA256, Source: opts.Source, Revoked: revoked.Revoked}
	lost := slices.DeleteFunc(lostNames(m.lost), func(name string) bool { return slices.Contains(opts.evicted, name) })
	r.Removed = slices.Compact(slices.Sorted(slices.Values(slices.Concat(last.Removed, lost))))
	var next fencing.Epoch
	if err == nil {
		r.Revision, next, err = m.build(ctx, max(s.Revision, last.Revision), revoked.documents)
	}
	if err != nil {
		return Record{}, errors.Join(err, m.undo(), undoCAs(), undo())
	}
	r.At, r.Report = next.At, m.report
	return swap(ctx, TargetOf(m.cfg), next, r) // the next start completes it, and needs the keys and files
}

// install writes the keys that check has returned. A server keeps its own keys, and adds those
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

// build writes everything that the restored cluster needs, next to the old data. It returns the revision
// of the new datastore and its restore generation.
func (m *setup) build(ctx context.Context, revision int64, changes documentChanges) (_ int64, next fencing.Epoch, err error) {
	cfg, s, keys := m.cfg, m.snapshot, changes.apply(m.snapshot.Keys(), m.snapshot.Revision)
	if m.drill != nil {
		cfg, keys = drill.Restrict(cfg), drillKeys{node: cfg.Node.Name, since: m.drill.Since}.of(keys)
	}
	if err := pki.New(cfg).Ensure(ctx); err != nil { // for the etcd member
		return 0, next, err
	}
	to := TargetOf(cfg)
	live, err := saveCurrent(ctx, to)
	if err != nil {
		return 0, next, err
	}
	m.report.WayBack = live.Name
	if err = m.apply(); err == nil {
		revision, err = to.Datastore.Build(ctx, datastore.Content{Revision: max(revision, live.Revision), Keys: keys})
	}
	if err != nil {
		return 0, next, fmt.Errorf("restore snapshot %s: %w; no data was changed", s.File, err)
	}
	last, err := fencing.Current(cfg.Paths())
	if err != nil {
		return 0, next, err
	}
	if s.Epoch.Supersedes(last) { // a new machine has none
		last = s.Epoch
	}
	next = last.Next("restore", cfg.Node.Name, time.Now())
	next.Drill = m.drill
	if len(m.lost) > 0 {
		err = atomicfile.WriteJSON(cfg.Paths().Recovery, removal{Epoch: next.ID, Machines: m.lost})
	}
	m.report.LacksImages = m.lackingImages(ctx)
	return revision, next, errors.Join(err, m.requestVolumes(ctx, next))
}

// saveCurrent saves a snapshot of the data that a restore replaces, if that is possible. It fails only
// if ctx ends.
func saveCurrent(ctx context.Context, to Target) (store.Entry, error) {
	var live store.Entry
	err := checkReadable(to.Paths)
	if err == nil {
		live, err = save.Offline(ctx, to.current, store.BeforeRestore)
	}
	if err != nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).Warn("failed to save a snapshot of the current data, keeping its files only")
	}
	return live, ctx.Err()
}
