package deletions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// progressInterval is how often a flush asks the datastore whether the watch is up to date. It gets no answer otherwise.
const progressInterval = 100 * time.Millisecond

// flush is a request to save the deletions that were acknowledged so far.
type flush struct {
	namespace string // "" for all
	revision  int64
	abandoned <-chan struct{}
	result    chan error // has room for it
}

// flush waits until the deletions in a namespace that precede the call have their snapshots.
func (r *Recorder) flush(ctx context.Context, namespace string) error {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	f := &flush{namespace: namespace, abandoned: ctx.Done(), result: make(chan error, 1)}
	select {
	case r.flushes <- f:
	case <-ctx.Done():
	}
	select {
	case err := <-f.result:
		return err
	case <-ctx.Done():
		return errors.New("it has not caught up with the datastore")
	}
}

// follow watches all objects, and saves the snapshots that are due. One watch keeps the deletions of all kinds in order.
func (t *tracker) follow(ctx context.Context) error {
	if err := t.start(ctx); err != nil {
		return err
	}
	// Without a leader, the member of etcd ends the watch, and the load balancer chooses another one.
	watching, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	client := t.history.source.Client
	responses := client.Watch(watching, registryPrefix, clientv3.WithPrefix(), clientv3.WithRev(t.seen+1), clientv3.WithPrevKV(), clientv3.WithProgressNotify())
	var due, progress <-chan time.Time
	for {
		mayBeDue := true
		select {
		case <-ctx.Done():
			return nil
		case res, isOpen := <-responses:
			if err := t.checkWatch(ctx, res, isOpen); err != nil {
				return err
			}
			mayBeDue = t.receive(ctx, res)
		case f := <-t.flushes:
			t.accept(ctx, f)
			progress = time.After(0)
		case <-progress:
			progress = nil
			if len(t.flushing) > 0 {
				requestProgress(watching, client)
				progress = time.After(progressInterval)
			}
		case <-due:
			t.work(ctx, time.Now())
		}
		t.answer(ctx)
		if mayBeDue || due == nil {
			due = t.timer()
		}
	}
}

// timer returns a channel that fires when there is work, or nil.
func (t *tracker) timer() <-chan time.Time {
	next, hasWork := t.next()
	if !hasWork {
		return nil
	}
	return time.After(time.Until(next))
}

func requestProgress(ctx context.Context, client *clientv3.Client) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = client.RequestProgress(ctx) // it is repeated
}

// checkWatch returns an error if the watch has ended. After a compaction, the next one starts with the oldest revision.
func (t *tracker) checkWatch(ctx context.Context, res clientv3.WatchResponse, isOpen bool) error {
	if res.CompactRevision > t.seen {
		log.G(ctx).WithField("revision", res.CompactRevision).Info("skipped compacted revisions in search of deleted objects")
		t.seen = res.CompactRevision
	}
	if err := res.Err(); err != nil {
		return fmt.Errorf("watch deletions: %w", err)
	}
	if !isOpen {
		return errors.New("watch deletions: the datastore has ended the watch")
	}
	return nil
}

// receive records the writes in a response, and reports whether one was a deletion.
func (t *tracker) receive(ctx context.Context, res clientv3.WatchResponse) (hasDeletion bool) {
	for _, e := range res.Events {
		if t.observe(ctx, e, time.Now()) {
			hasDeletion = true
		}
		t.seen = max(t.seen, e.Kv.ModRevision)
	}
	if res.IsProgressNotify() {
		t.seen = max(t.seen, res.Header.Revision)
	}
	if t.seen >= t.cursorChecked+cursorRevisions {
		t.saveCursor(ctx)
	}
	return hasDeletion
}

func (t *tracker) accept(ctx context.Context, f *flush) {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	revision, err := t.history.current(ctx)
	if err != nil {
		f.result <- err
		return
	}
	f.revision = revision
	t.flushing = append(t.flushing, f)
}

// answer ends the flushes whose revision the watch has reached.
func (t *tracker) answer(ctx context.Context) {
	t.flushing = slices.DeleteFunc(t.flushing, func(f *flush) bool {
		if f.revision <= t.seen {
			f.result <- t.saveNow(ctx, f.namespace, time.Now())
			return true
		}
		select {
		case <-f.abandoned:
			return true
		default:
			return false
		}
	})
}
