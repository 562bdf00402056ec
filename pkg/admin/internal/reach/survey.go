package reach

import (
	"context"

	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Survey asks all servers which machines they reach. It works only on a server.
func Survey(ctx context.Context, cfg config.Config, documents *state.Store) (failover.Survey, error) {
	rest, err := kubeclient.Config(pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil {
		return failover.Survey{}, err
	}
	client, err := peer.ForConfig(rest)
	if err != nil {
		return failover.Survey{}, err
	}
	machines, err := registry.List(ctx, documents)
	if err != nil {
		return failover.Survey{}, err
	}
	return failover.AskServers(ctx, client, machines), ctx.Err()
}
