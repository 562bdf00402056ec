package node

import (
	"context"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
	"github.com/kelp-project/kelp/pkg/process"
)

// Appliers returns the functions that apply changed settings on every machine. The node is
// nil on a server without a kubelet.
func Appliers(n *Node) []reload.Applier {
	level := func(ctx context.Context, cfg config.Config) error {
		process.SetLevel(ctx, cfg.Log.Level, cfg.Debug)
		if n != nil {
			n.Containerd.UpdateLogLevel(ctx)
		}
		return nil
	}
	list := []reload.Applier{{Name: "log", Settings: []string{"log.level"}, Apply: level}}
	if n == nil {
		return list
	}
	return append(list,
		reload.Applier{Name: names.NodeLabels, Settings: []string{"node.labels", "node.taints"}, Apply: n.Labels.Apply},
		reload.Applier{Name: "pod-logs", Settings: []string{podlogs.Setting}, Apply: func(ctx context.Context, cfg config.Config) error {
			return n.Kubelet.KeptLogs.Apply(ctx, cfg)
		}},
		reload.Applier{Name: "registries", Settings: []string{"containerd.registries"}, Apply: func(_ context.Context, cfg config.Config) error {
			n.Containerd.SetRegistriesFile(cfg.Containerd.Registries)
			return nil
		}},
		reload.Applier{Name: names.NetworkPolicy, Settings: []string{"components.disable"}, Apply: func(_ context.Context, cfg config.Config) error {
			n.NetworkPolicy.Enable(cfg.NetworkPolicyEnabled())
			return nil
		}},
		reload.Applier{Name: names.KubeProxy, Settings: []string{"components.disable"}, Apply: func(_ context.Context, cfg config.Config) error {
			n.Proxy.FollowLoadBalancer(cfg)
			return nil
		}},
		reload.Applier{Name: names.PeerProbes, Settings: []string{"failover.disable"}, Apply: func(_ context.Context, cfg config.Config) error {
			n.Peers.Enable(!cfg.Failover.Disable)
			return nil
		}},
	)
}
