package server

import (
	"context"
	"sync"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// waitForServing waits until the API server responds, which is a second before it is ready.
func (s *subsystems) waitForServing() []supervisor.Wait {
	return []supervisor.Wait{{For: names.APIServer, State: "serving", Until: s.apiServer.WaitForServing}}
}

// waitForDiscovery waits until the API server lists all of its resources.
func (s *subsystems) waitForDiscovery() []supervisor.Wait {
	return []supervisor.Wait{{For: names.APIServer, State: "discovery", Until: s.apiServer.WaitForDiscovery}}
}

// waitForJoinAPI leaves the CPU to the kubelet during the start, unless a machine wants to join.
func (s *subsystems) waitForJoinAPI() []supervisor.Wait {
	if s.node == nil {
		return s.waitForServing()
	}
	kubelet := s.node.WaitForKubelet()
	kubelet.State += ", or a request"
	kubelet.Until = func(ctx context.Context) error {
		waitForAny(ctx, s.node.WaitUntilReady, s.join.WaitForRequest)
		return ctx.Err()
	}
	return append(s.waitForServing(), kubelet)
}

// waitForAny returns when one of the functions has returned, or when ctx is done. It cancels the
// others.
func waitForAny(ctx context.Context, waits ...func(context.Context)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var all sync.WaitGroup
	for _, wait := range waits {
		all.Go(func() {
			wait(ctx)
			cancel()
		})
	}
	all.Wait()
}
