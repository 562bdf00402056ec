package agent

import (
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// floatingAddresses returns the component that announces the addresses of Services.
func floatingAddresses(s *subsystems) supervisor.Component {
	return node.FloatingAddresses(floating.New(s.config, floating.Options{
		Kubeconfig: pki.KubeconfigOf(s.config.Paths(), pki.Kubelet), ProxyReady: node.ProxyReady(s.config, s.node),
	}))
}
