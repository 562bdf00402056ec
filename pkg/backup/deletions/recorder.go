package deletions

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// Options are the inputs of a Recorder.
type Options struct {
	Paths     config.Paths
	Node      string
	Datastore interface {
		Name() string
		Client(urls ...string) (*clientv3.Client, error)
		Source(*clientv3.Client) records.Source
	}
	// UserEncryption is the path of the user's own EncryptionConfiguration, or "".
	UserEncryption string
	// Keep returns volumes.keepDeleted.
	Keep func() time.Duration
	// FindCopies returns the copies of all claims, with the trash of all nodes.
	FindCopies func(context.Context) (volumes.Found, error)
}

// Recorder saves, serves and deletes the snapshots of one server.
type Recorder struct {
	Options
	shelf   *shelf
	flushes chan *flush
	failure atomic.Pointer[error] // why a snapshot is overdue
}

// NewRecorder returns a Recorder. It changes no files.
func NewRecorder(opts Options) *Recorder {
	return &Recorder{Options: opts, shelf: newShelf(dirOf(opts.Paths)), flushes: make(chan *flush)}
}

// Run records deletions until ctx ends. It first catches up with those since its last run.
func (r *Recorder) Run(ctx context.Context) error {
	client, err := r.Datastore.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	h := &history{source: r.Datastore.Source(client), paths: r.Paths, userEncryption: r.UserEncryption}
	defer h.close()

	var pruning sync.WaitGroup
	defer pruning.Wait()
	pruning.Go(func() { r.prune(ctx) })

	t := newTracker(r, h)
	loop := poll.Loop{Backoff: poll.Backoff{Min: time.Second, Max: 10 * time.Second}}
	err = loop.Run(ctx, t.follow)
	t.saveCursor(ctx)
	return err
}

// Ready returns an error while a snapshot cannot be saved.
func (r *Recorder) Ready(context.Context) error {
	if err := r.failure.Load(); err != nil {
		return *err
	}
	return nil
}
