package leader

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// errReclaimed interrupts a job that has borrowed a lock. It is tried again.
var errReclaimed = errors.New("interrupted for the restore of a volume whose node is lost")

// locks gives one job at a time the use of a directory or of the repositories of a volume.
type locks struct {
	mu   sync.Mutex
	held map[string]*lockHolder
}

// lockHolder is a job that has locks, or waits for them.
type lockHolder struct {
	released chan struct{}
	// interrupt ends the job. It is nil unless the locks are only borrowed.
	interrupt context.CancelCauseFunc
	// reclaims is set if the job interrupts those that have borrowed its locks.
	reclaims bool
}

// acquire waits until all keys are free, and takes them at once.
func (l *locks) acquire(ctx context.Context, keys ...string) (release func(), err error) {
	return l.wait(ctx, &lockHolder{}, keys)
}

// try is acquire without waiting. It reports whether the key was free.
func (l *locks) try(key string) (release func(), free bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held[key] != nil {
		return nil, false
	}
	return l.take(&lockHolder{}, []string{key}), true
}

// reclaim is acquire for an application that is down. It interrupts the jobs that have borrowed a key.
func (l *locks) reclaim(ctx context.Context, keys ...string) (release func(), err error) {
	return l.wait(ctx, &lockHolder{reclaims: true}, keys)
}

// borrow is acquire for a job that can be repeated. It returns the context for that job.
func (l *locks) borrow(ctx context.Context, keys ...string) (_ context.Context, release func(), _ error) {
	ctx, interrupt := context.WithCancelCause(ctx)
	unlock, err := l.wait(ctx, &lockHolder{interrupt: interrupt}, keys)
	if err != nil {
		interrupt(nil)
		return ctx, nil, err
	}
	return ctx, func() {
		interrupt(nil)
		unlock()
	}, nil
}

func (l *locks) wait(ctx context.Context, own *lockHolder, keys []string) (release func(), err error) {
	for {
		l.mu.Lock()
		i := slices.IndexFunc(keys, func(key string) bool { return l.held[key] != nil })
		if i < 0 {
			defer l.mu.Unlock()
			return l.take(own, keys), nil
		}
		other := l.held[keys[i]]
		l.mu.Unlock()
		if own.reclaims && other.interrupt != nil {
			other.interrupt(errReclaimed)
		}
		select {
		case <-other.released:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (l *locks) take(own *lockHolder, keys []string) (release func()) {
	if l.held == nil {
		l.held = map[string]*lockHolder{}
	}
	own.released = make(chan struct{})
	for _, key := range keys {
		l.held[key] = own
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, key := range keys {
			delete(l.held, key)
		}
		close(own.released)
	}
}

// lockKey returns the key of a repository.
func lockKey(r repository.Record) string { return "repository " + r.Volume + r.Move }

// directoryKey returns the key of a directory. Each node has its own, so that a job which waits for a dead
// node does not hold up the failover to another.
func directoryKey(node, directory string) string { return node + "/" + directory }
