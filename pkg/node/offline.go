package node

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// staticPodsInterval is the time between two checks for static pods while no server responds.
const staticPodsInterval = 3 * time.Second

var errNoServer = errors.New("waiting for a server to respond; until then only static pods start")

// TolerateNoServer adapts the components of an agent to a start without a server. Those that need one
// say so, and the kubelet starts if it has static pods. Otherwise it keeps waiting, because the back-off
// of its requests would delay all other pods when a server is back.
func TolerateNoServer(list []supervisor.Component, api supervisor.Wait, hasStaticPods func() bool) []supervisor.Component {
	var responded atomic.Bool
	responds := func(ctx context.Context, limit time.Duration) bool {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if !responded.Load() && api.Until(ctx) == nil {
			responded.Store(true)
		}
		return responded.Load()
	}
	either := api
	either.State += ", or static pods"
	either.Until = func(ctx context.Context) error {
		for ctx.Err() == nil {
			if responds(ctx, staticPodsInterval) || hasStaticPods() {
				break
			}
		}
		return ctx.Err()
	}
	for i, c := range list {
		if c.Name == names.Kubelet || c.Name == names.Network || c.Name == names.NetworkPolicy { // the load balancer is ready only with a server
			list[i].After = slices.DeleteFunc(slices.Clone(c.After), func(name string) bool { return name == api.For })
		}
		at := slices.IndexFunc(c.Waits, func(w supervisor.Wait) bool { return w.For == api.For })
		if at < 0 {
			continue
		}
		if c.Name == names.Kubelet || c.Name == names.Images || c.Name == names.Network { // host ports need its kernel settings
			list[i].Waits = slices.Clone(c.Waits)
			list[i].Waits[at] = either
		}
		list[i].Ready = func(ctx context.Context) error {
			err := c.Ready(ctx)
			if err == nil || responds(ctx, time.Second) {
				return err
			}
			return errNoServer
		}
	}
	return list
}
