package kine

import (
	"context"
	"sync"

	"github.com/k3s-io/kine/pkg/server"
)

// sharedBackend is a database to which other servers write, too. kine's cached revision can stop
// following their writes until the next one of this server (0.17.8). Progress notifications then repeat
// an old revision, and an API server that is starting waits for its caches and writes nothing.
//
// The revision of the database is no remedy, as it is for exactLog: watches poll, so they would rarely
// have reached it, and kine sends a notification only if they have.
type sharedBackend struct {
	server.Backend
	running *sync.WaitGroup
	mu      sync.Mutex
	watched int64 // the highest revision that a watch has received
}

// CurrentRevision returns the highest revision that this server has written or watched.
func (b *sharedBackend) CurrentRevision(ctx context.Context) (int64, error) {
	cached, err := b.Backend.CurrentRevision(ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(cached, b.watched), err
}

// Watch records the revision of all events before it passes them on.
func (b *sharedBackend) Watch(ctx context.Context, revision int64) server.WatchResult {
	result := b.Backend.Watch(ctx, revision)
	in := result.Eventc
	out := make(chan server.EventBatch, cap(in))
	result.Eventc = out
	b.running.Go(func() {
		defer close(out)
		for batch := range in {
			b.mu.Lock()
			b.watched = max(b.watched, batch.CurrentRev)
			b.mu.Unlock()
			select {
			case out <- batch:
			case <-ctx.Done():
				return
			}
		}
	})
	return result
}
