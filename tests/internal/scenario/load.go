package scenario

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Load sends requests all the time, one after another to each URL.
type Load struct {
	stop    context.CancelFunc
	clients sync.WaitGroup

	mu       sync.Mutex
	requests map[string]int
	failures []string
}

// StartLoad starts clients for these URLs, one that keeps its connection, and one that opens a new
// one for each request.
func (v *Visitor) StartLoad(t *testing.T, urls ...string) *Load {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	l := &Load{stop: stop, requests: map[string]int{}}
	t.Cleanup(func() { stop(); l.clients.Wait() })
	fresh := &Visitor{v.Client}
	transport := v.Transport.(*http.Transport).Clone()
	transport.DisableKeepAlives = true
	fresh.Transport = transport
	for _, url := range urls {
		for kind, client := range map[string]*Visitor{"same connection": v, "new connections": fresh} {
			l.clients.Go(func() { l.run(ctx, client, url, kind) })
		}
	}
	return l
}

func (l *Load) run(ctx context.Context, client *Visitor, url, kind string) {
	pause := time.NewTicker(20 * time.Millisecond) // leaves the processor to the cluster
	defer pause.Stop()
	for {
		started := time.Now()
		response, err := client.Fetch(ctx, url)
		if ctx.Err() != nil {
			return
		}
		if err == nil && response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
		l.mu.Lock()
		l.requests[kind+" to "+url]++
		if err != nil {
			l.failures = append(l.failures, fmt.Sprintf("%s %s, after %s: %v", started.Format(time.TimeOnly), kind, time.Since(started).Round(time.Millisecond), err))
		}
		l.mu.Unlock()
		<-pause.C
	}
}

// AwaitRequests waits until each client has sent some more requests.
func (l *Load) AwaitRequests(t *testing.T) {
	t.Helper()
	before := l.counts()
	hosts.Eventually(t, Soon, "the clients send requests", func(context.Context) error {
		now := l.counts()
		for client := range l.counts() {
			if now[client] < before[client]+20 {
				return fmt.Errorf("%s: %d", client, now[client]-before[client])
			}
		}
		if len(now) == 0 {
			return errors.New("none has started")
		}
		return nil
	})
}

func (l *Load) counts() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := map[string]int{}
	for client, n := range l.requests {
		counts[client] = n
	}
	return counts
}

// Finish stops the clients. The test fails if a request has failed.
func (l *Load) Finish(t *testing.T) {
	t.Helper()
	l.stop()
	l.clients.Wait()
	t.Logf("requests: %v", l.requests)
	for i, failure := range l.failures {
		if i == 20 {
			t.Errorf("and %d others", len(l.failures)-i)
			break
		}
		t.Errorf("request failed: %s", failure)
	}
}
