package node

import (
	"context"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// ProxyReady returns the check whether a node forwards connections to Services. The node is nil on a
// server without a kubelet, and so is the check.
func ProxyReady(cfg config.Config, n *Node) func(context.Context) error {
	switch {
	case n == nil:
		return nil
	case !cfg.KubeProxyEnabled(): // the CNI plugin replaces it
		return func(context.Context) error { return nil }
	}
	return n.Proxy.Ready
}

// FloatingAddresses returns the component that announces floating addresses. It does not wait for
// the API, because it must work without a quorum.
func FloatingAddresses(a *floating.Announcer, after ...string) supervisor.Component {
	return supervisor.Component{Name: names.FloatingAddresses, After: after, Run: a.Run, Message: a.Message, Enabled: a.Enabled, OnDisable: a.Remove}
}
