package leader

import (
	"context"
	"slices"
	"sync"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// locks gives one job at a time the use of a directory or of the repositories of a volume.
type locks struct {
	mu   sync.Mutex
	held map[string]chan struct{} // closed on release
}

// acquire waits until all keys are free, and takes them at once.
func (l *locks) acquire(ctx context.Context, keys ...string) (release func(), err error) {
	for {
		l.mu.Lock()
		i := slices.IndexFunc(keys, func(key string) bool { return l.held[key] != nil })
		if i < 0 {
			defer l.mu.Unlock()
			return l.take(keys), nil
		}
		released := l.held[keys[i]]
		l.mu.Unlock()
		select {
		case <-released:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (l *locks) take(keys []string) (release func()) {
	if l.held == nil {
		l.held = map[string]chan struct{}{}
	}
	released := make(chan struct{})
	for _, key := range keys {
		l.held[key] = released
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, key := range keys {
			delete(l.held, key)
		}
		close(released)
	}
}

// lockKey returns the key of a repository. That of a directory is its name.
func lockKey(r repository.Record) string { return "repository " + r.Volume + r.Move }
