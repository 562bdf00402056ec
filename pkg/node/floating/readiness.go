package floating

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// apiInterval is the time between two checks of the API server, and apiTimeout their limit.
	apiInterval, apiTimeout = time.Second, 2 * time.Second
	// apiFailures is the number of failed checks after which a server offers the address. That ends
	// the connections of clients, so an election of etcd must not cause it.
	apiFailures = 3
)

// waitForProxy records when the node can serve Services. Their rules stay until it reboots.
func (a *Announcer) waitForProxy(ctx context.Context) {
	if a.opts.ProxyReady != nil && poll.Forever(ctx, a.opts.ProxyReady) == nil {
		a.update(ctx, func() { a.state.Proxied = true })
	}
}

// probeAPI records whether the API server of this machine is ready, until ctx is done.
func (a *Announcer) probeAPI(ctx context.Context) {
	if a.opts.APIReady == nil {
		return
	}
	failures, wasReady := apiFailures, false
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		failures++
		if a.hasVirtualAddress() && a.checkAPI(ctx) == nil {
			failures = 0
		}
		ready := failures < apiFailures
		if ready != wasReady {
			wasReady = ready
			a.update(ctx, func() { a.machine.apiReady = ready })
		}
	}, apiInterval)
}

func (a *Announcer) checkAPI(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	return a.opts.APIReady(ctx)
}

func (a *Announcer) hasVirtualAddress() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.machine.virtual.IsValid()
}
