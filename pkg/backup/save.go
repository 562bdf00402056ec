package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/version"
)

// The reasons of snapshots.
const (
	Scheduled     = "schedule"
	OnDemand      = "on-demand"
	BeforeRestore = "before-restore"
	BeforeReset   = "before-reset"
	BeforeMove    = "before-move"
	BeforeUpgrade = "before-upgrade"
	BeforeAgent   = "before-agent" // a server becomes an agent
)

// timeInName is the layout of the time in the name of a snapshot, which has it in lower case.
const timeInName = "20060102T150405Z"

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

	started        time.Time     // is in the name
	volumesTimeout time.Duration // 0 for none
	volumes        *snapshotfile.Volumes
	lacking        []string // volumes

	stopped  bool      // kelp does not run on this server
	local    bool      // the client reads from this server's own etcd member
	previous *previous // the version that must be able to restore it, if that is not this one
}

// Pinned returns the request for a snapshot before a risky step. Its name starts with the reason.
func Pinned(reason string) Request { return Request{Name: reason, Reason: reason, Pinned: true} }

// Save saves a snapshot of the running datastore. It gets its final name after it was written to
// the disk and verified.
func Save(ctx context.Context, from Source, r Request) (Entry, error) {
	if r.Reason != Scheduled && r.Name == from.Snapshots.Name {
		// Earlier versions apply the retention in the object store by names only.
		return Entry{}, fmt.Errorf("name %q is reserved for scheduled snapshots: choose another name", r.Name)
	}
	ds := from.Datastore.Live()
	client, local, err := connectSource(ctx, ds, r)
	if err != nil {
		return Entry{}, fmt.Errorf("save snapshot: %w", err)
	}
	defer client.Close()
	r.local, r.started = local, time.Now()
	if r.Volumes {
		r.volumes, r.lacking = saveVolumes(ctx, from, r)
	}
	if r.Reason == Scheduled {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, saveTimeout)
		defer cancel()
	}
	return save(ctx, from, ds, client, r)
}

// fileName returns the name of the snapshot's file.
func (r Request) fileName(from Source) string {
	name := fmt.Sprintf("%s-%s-%s", r.Name, from.Node, strings.ToLower(r.started.UTC().Format(timeInName)))
	if from.Snapshots.Compress {
		return name + compressed
	}
	return name + extension
}

func save(ctx context.Context, from Source, ds *datastore.Datastore, client *clientv3.Client, r Request) (Entry, error) {
	seal, caHash, err := newSeal(from.Paths)
	if err != nil {
		return Entry{}, err
	}
	current, err := fencing.Current(from.Paths)
	if err != nil {
		return Entry{}, err
	}
	m := snapshotfile.Metadata{
		CAHash: caHash, Kelp: version.Version, Kubernetes: version.KubernetesVersion, Datastore: ds.Name(), Node: from.Node,
		Reason: r.Reason, Pinned: r.Pinned, Created: time.Now().UTC().Truncate(time.Second), Epoch: current, Volumes: r.volumes,
	}
	source := ds.Source(client)
	source.Local = r.local
	if m.Cluster, err = clusterID(ctx, source); err != nil {
		return Entry{}, err
	}
	if m.Settings, err = clusterSettings(ctx, source, from.settings); err != nil {
		return Entry{}, err
	}
	opts := snapshotfile.Options{Metadata: m, Seal: seal, Compress: from.Snapshots.Compress}
	opts.Files = func(add func(snapshotfile.File) error) ([]string, error) {
		missing, err := allFiles(ctx, from, source, r, add)
		return append(missing, r.lacking...), err
	}
	if err := r.previous.adapt(from.Paths, &opts); err != nil {
		return Entry{}, err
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
	if pending := s.written - s.flushed; err == nil && pending >= flushBytes {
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
	if err := decodeObject(res.Kvs[0], &namespace); err != nil {
		return "", fmt.Errorf("read cluster ID: %w", err)
	}
	return string(namespace.UID), nil
}
