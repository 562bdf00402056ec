package server

import (
	"context"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/node/peers"
	"github.com/kelp-project/kelp/pkg/pki"
)

// newAnnouncer returns what announces api.virtualAddress and the addresses of Services.
func newAnnouncer(s *subsystems) *floating.Announcer {
	var nodes *nodecache.Cache
	if s.node != nil {
		nodes = s.node.Nodes
	}
	return floating.New(s.config, floating.Options{
		Kubeconfig: s.kubeconfig, ProxyReady: node.ProxyReady(s.config, s.node),
		Standing: func() peers.Standing { return s.prober.Standing() }, Nodes: nodes,
		APIReady: func(ctx context.Context) error { return s.apiServer.Ready(ctx) },
		Removed: func(name string) bool {
			m, known := s.machines.Machines.ByName(name)
			return s.machines.Ready(context.Background()) == nil && (!known || m.Role != registry.Server || m.State == registry.Evicted)
		},
	})
}

// virtualAddressApplier applies api.virtualAddress. The server takes the address only when its
// certificate has it.
func virtualAddressApplier(s *subsystems) reload.Applier {
	return reload.Applier{Name: names.FloatingAddresses, Settings: []string{"api.virtualAddress"}, Apply: func(ctx context.Context, cfg config.Config) error {
		if err := s.pki.Reissue(ctx, cfg); err != nil {
			return err
		}
		s.machines.SetAPINames(pki.APINames(cfg))
		s.announcer.SetVirtualAddress(cfg.API.VirtualAddress)
		return s.join.Apply(ctx, cfg)
	}}
}
