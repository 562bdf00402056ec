package containerd

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"
	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/shim/shimclient"
)

const (
	shimInterval = 30 * time.Second
	shimTimeout  = 40 * time.Second
	// shimLoadTimeout names the time that containerd waits for a shim at its start.
	shimLoadTimeout = "io.containerd.timeout.shim.load"
)

// Bundles returns the directory with the bundles of the containers of pods, below that of containerd's state.
func Bundles(state string) string { return filepath.Join(state, pluginTask, "k8s.io") }

// reportShims reports the shims that do not respond, until ctx ends. Their pods stay Ready. kelp does
// not kill them, because their containers may still serve.
func reportShims(ctx context.Context, state string) {
	_ = poll.Loop{Every: shimInterval}.Run(ctx, func(ctx context.Context) error { // no error is permanent
		var problems []error
		for _, s := range hangingShims(ctx, state, shimTimeout) {
			problems = append(problems, s.problem())
		}
		health.Report(ctx, health.ShimUnresponsive, errors.Join(problems...))
		return nil
	})
}

// killHangingShims kills the shims whose containers containerd would kill at its start. It would wait
// again for each container, and leave the shim.
func killHangingShims(ctx context.Context, conf *srvconfig.Config) {
	limit, err := time.ParseDuration(conf.Timeouts[shimLoadTimeout])
	if err != nil {
		return // containerd reports it
	}
	for _, s := range hangingShims(ctx, conf.State, limit) {
		if pid := s.process(); pid != 0 {
			log.G(ctx).WithError(s.problem()).Warn("killing shim, its pods restart")
			_ = syscall.Kill(pid, syscall.SIGKILL) // otherwise containerd waits for it
		}
	}
}

// hangingShims returns the shims that do not respond within the limit.
func hangingShims(ctx context.Context, state string, limit time.Duration) (hanging []runningShim) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, s := range runningShims(Bundles(state)) {
		asking.Go(func() {
			for range 2 { // the whole machine may be paused during one request
				if !shimclient.Hangs(ctx, s.socket, limit/2) {
					return
				}
			}
			mu.Lock()
			defer mu.Unlock()
			hanging = append(hanging, s)
		})
	}
	asking.Wait()
	return hanging
}
