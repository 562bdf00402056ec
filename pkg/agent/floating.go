package agent

import (
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/pki"
)

// newAnnouncer returns what announces the addresses of Services.
func newAnnouncer(s *subsystems) *floating.Announcer {
	return floating.New(s.config, floating.Options{
		Kubeconfig: pki.KubeconfigOf(s.config.Paths(), pki.Kubelet), ProxyReady: node.ProxyReady(s.config, s.node),
		Standing: s.node.Peers.Standing, Nodes: s.node.Nodes,
	})
}
