package save

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/version"
)

// Request describes a snapshot to save.
type Request struct {
	Name   string // the prefix of the name
	Reason string
	Pinned bool // never deleted by retention
	// WithoutQuorum allows a snapshot of this server's own etcd member if there is no quorum. It is
	// called with the reason before that.
	WithoutQuorum func(error)
	// Volumes adds the data of all volumes. Progress reports their steps, and may be nil.
	Volumes  bool
	Progress progress.Func
	// VolumesBySetting is set if the command has not asked for the volumes. A snapshot without a quorum then leaves
	// them out, and is complete.
	VolumesBySetting bool

	started        time.Time     // is in the name
	volumesTimeout time.Duration // 0 for none
	volumes        *snapshotfile.Volumes
	lacking        []string // volumes
	twins          []string // the other servers that have saved it
	original       string   // the snapshot on another server of which it is a copy

	stopped  bool      // kelp does not run on this server
	local    bool      // the client reads from this server's own etcd member
	previous *previous // the version that must be able to restore it, if that is not this one
}

// Pinned returns the request for a snapshot before a risky step. Its name starts with the reason.
func Pinned(reason string) Request { return Request{Name: reason, Reason: reason, Pinned: true} }

// Live saves a snapshot of the running datastore. It gets its final name after it was written to
// the disk and verified.
func Live(ctx context.Context, from Source, r Request) (store.Entry, error) {
	if err := disk.AcceptsWrites(ctx, string(from.Dir)); err != nil {
		return store.Entry{}, err
	}
	// A snapshot before a risky step is better in the wrong place than not at all.
	if err := from.CheckDir(); err != nil && !r.Pinned {
		return store.Entry{}, err
	}
	ds := from.Datastore.Live()
	client, local, err := connectSource(ctx, ds, r)
	if err != nil {
		return store.Entry{}, fmt.Errorf("save snapshot: %w", err)
	}
	defer client.Close()
	if local && r.VolumesBySetting {
		r.Volumes = false
	}
	r.local = local
	if r.started.IsZero() {
		defer r.begin(ctx, from)()
	}
	if r.Volumes {
		r.volumes, r.lacking = saveVolumes(ctx, from, r)
	}
	if r.Reason == store.Scheduled {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, saveTimeout)
		defer cancel()
	}
	e, err := save(ctx, from, ds, client, r)
	if err == nil && !r.Pinned { // a rejected upgrade deletes its snapshot, and leaves no files
		_ = from.MarkDir() // the server repeats it
	}
	if err == nil && r.Reason == store.OnDemand && !local && from.HasAdoptedDir() {
		Publish(ctx, from, e)
	}
	return e, err
}

// begin sets the time in the name of the snapshot to the first second that no other snapshot has.
func (r *Request) begin(ctx context.Context, from Source) (release func()) {
	r.started = time.Now()
	for disk.AcceptsWrites(ctx, string(from.Dir)) == nil && from.CheckDir() == nil {
		release, err := from.Dir.Reserve(r.fileName(from))
		if err == nil {
			return release
		}
		if !errors.Is(err, os.ErrExist) {
			break
		}
		r.started = r.started.Add(time.Second)
	}
	return func() {} // the save reports what is wrong with the directory
}

// fileName returns the name of the snapshot's file.
func (r Request) fileName(from Source) string {
	name := fmt.Sprintf("%s-%s-%s", r.Name, from.Node, strings.ToLower(r.started.UTC().Format(store.TimeInName)))
	if from.Snapshots.Compress {
		return name + store.Compressed
	}
	return name + store.Extension
}

func save(ctx context.Context, from Source, ds *datastore.Datastore, client *clientv3.Client, r Request) (store.Entry, error) {
	seal, caHash, err := backup.NewSeal(from.Paths)
	if err != nil {
		return store.Entry{}, err
	}
	current, err := fencing.Current(from.Paths)
	if err != nil {
		return store.Entry{}, err
	}
	m := snapshotfile.Metadata{
		CAHash: caHash, Kelp: version.Version, Kubernetes: version.KubernetesVersion, Datastore: ds.Name(), Node: from.Node,
		Reason: r.Reason, Pinned: r.Pinned, Created: time.Now().UTC().Truncate(time.Second), Epoch: current, Volumes: r.volumes,
		VolumesFailed: r.Volumes && r.volumes == nil, Twins: r.twins, Original: r.original,
	}
	source := ds.Source(client)
	source.Local = r.local
	if m.Cluster, err = clusterID(ctx, source); err != nil {
		return store.Entry{}, err
	}
	if m.Settings, err = clusterSettings(ctx, source, from.settings); err != nil {
		return store.Entry{}, err
	}
	earlier := earlierSnapshots(ctx, from.Dir, source, m.Cluster)
	m.Follows = store.Followed(earlier, m)
	opts := snapshotfile.Options{Metadata: m, Seal: seal, Compress: from.Snapshots.Compress}
	opts.Files = func(add func(snapshotfile.File) error) ([]string, error) {
		missing, err := allFiles(ctx, from, source, r, add)
		return append(missing, r.lacking...), err
	}
	if err := r.previous.adapt(from.Paths, &opts); err != nil {
		return store.Entry{}, err
	}
	return from.Dir.Add(ctx, r.fileName(from), seal.Passphrase, func(f *os.File) error {
		_, err := snapshotfile.Write(ctx, &flushingFile{file: f}, source, opts)
		return err
	})
}

// flushBytes is how much data is written between two flushes.
const flushBytes = 512 << 10

// flushingFile flushes a file while it is being written, and waits for the disk. So on a slow disk,
// the datastore's own writes queue behind at most flushBytes.
type flushingFile struct {
	file             *os.File
	written, flushed int64
}

// Write implements io.Writer.
func (s *flushingFile) Write(p []byte) (int, error) {
	n, err := s.file.Write(p)
	s.written += int64(n)
	pending := s.written - s.flushed
	if err == nil && pending >= flushBytes {
		// Not supported by all file systems. The sync at the end writes everything in any case, but does
		// not report an error of the disk that this call has reported.
		err = unix.SyncFileRange(int(s.file.Fd()), s.flushed, pending, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
		if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ESPIPE) || errors.Is(err, unix.EPERM) {
			err = nil
		}
		s.flushed = s.written
	}
	return n, err
}

// clusterKey is the key of the namespace kube-system.
const clusterKey = "/registry/namespaces/kube-system"

// clusterID returns the UID of the namespace kube-system, which identifies a cluster. It reads the
// datastore, because the API server may not be running.
func clusterID(ctx context.Context, from records.Source) (string, error) {
	res, err := from.Get(ctx, clusterKey)
	if err != nil {
		return "", fmt.Errorf("read cluster ID: %w", err)
	}
	if len(res.Kvs) == 0 {
		return "", errors.New("the datastore does not contain a cluster: namespace kube-system is missing")
	}
	var namespace corev1.Namespace
	if err := backup.DecodeObject(res.Kvs[0], &namespace); err != nil {
		return "", fmt.Errorf("read cluster ID: %w", err)
	}
	return string(namespace.UID), nil
}

// clusterSettings returns the settings with which the cluster runs. The configuration of a command
// can differ: it has the command's flags, and not those of the service.
func clusterSettings(ctx context.Context, from records.Source, configured map[string][]string) (map[string][]string, error) {
	settings := maps.Clone(configured)
	res, err := from.Get(ctx, backup.SettingsKey)
	if err != nil {
		return nil, fmt.Errorf("read the cluster's settings: %w", err)
	}
	for _, kv := range res.Kvs {
		// A damaged document must not prevent snapshots.
		stored, err := backup.DecodeDocument[map[string][]string](kv)
		if err != nil {
			continue
		}
		for _, f := range config.Fields() {
			f.CopyClusterSetting(settings, stored)
		}
		maps.Copy(settings, stored) // also those that only a newer server knows
	}
	return settings, nil
}

// Offline saves a pinned snapshot of the data on the disk of a stopped server. It returns an
// empty Entry if there is no data.
func Offline(ctx context.Context, from Source, reason string) (e store.Entry, err error) {
	if !from.Datastore.HasData() {
		return store.Entry{}, nil
	}
	err = from.Datastore.ReadStopped(ctx, "", func(ctx context.Context, ds *datastore.Datastore, client *clientv3.Client) error {
		r := Pinned(reason)
		r.stopped, r.started = true, time.Now()
		e, err = save(ctx, from, ds, client, r)
		return err
	})
	return e, err
}

// FormerServer saves a pinned snapshot of one of the datastore.Dirs of a server that has left its
// cluster, and returns its path. That is "" if the server never received the cluster's data.
func FormerServer(ctx context.Context, from Source, dir string) (file string, err error) {
	r := Pinned(store.BeforeAgent)
	r.stopped, r.started = true, time.Now()
	if strings.Contains(filepath.Base(dir), ".") { // a backup directory
		r.Name += "-" + strings.ToLower(strings.ReplaceAll(filepath.Base(dir), ".", "-"))
	}
	err = from.Datastore.ReadStopped(ctx, dir, func(ctx context.Context, ds *datastore.Datastore, client *clientv3.Client) error {
		found, err := client.Get(ctx, clusterKey)
		if err != nil {
			return fmt.Errorf("read cluster ID: %w", err)
		}
		if len(found.Kvs) == 0 {
			return nil
		}
		e, err := save(ctx, from, ds, client, r)
		file = e.Location
		return err
	})
	return file, err
}
