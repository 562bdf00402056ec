package server

import (
	"context"

	"github.com/kelp-project/kelp/pkg/admin/gate"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/relocation"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

var updateSettings = []string{"updates.url", "updates.publicKeyFile", "updates.install", "updates.reboot", "updates.window", "updates.delay"}

func newUpgradeController(s *subsystems) *cluster.Controller {
	connect := func() (kubeclient.Set, error) { return kubeclient.Connect(s.kubeconfig, "kelp-gate") }
	return cluster.NewController(cluster.ControllerOptions{
		Kubeconfig: s.kubeconfig, Paths: s.config.Paths(), Nodes: s.nodes, Node: s.config.Node.Name, EtcdProblem: etcdProblem(s.config, s.datastore),
		Gate: gate.Gate{Config: s.config, Connect: connect, Dial: newEgress(s).Dial, Applied: s.packaged.Ready},
		AutoClaims: func(ctx context.Context, node string) ([]string, error) {
			c, err := volumes.Connect(s.documents, s.kubeconfig)
			if err != nil {
				return nil, err
			}
			return volumelist.For(c).AutoClaims(ctx, node)
		},
		VolumeWork: func(ctx context.Context) (string, error) { return volumes.NewClient(s.documents).Running(ctx) },
		Relocation: &relocation.Checker{},
	})
}

func newPlanner(s *subsystems) *updates.Planner {
	return updates.NewPlanner(updates.Options{
		Config: s.config, Kubeconfig: s.kubeconfig, Documents: s.documents, Nodes: s.nodes, Machines: s.machines.Machines.List,
		EtcdProblem: etcdProblem(s.config, s.datastore), HasHeartbeat: s.alerts.sender.HasHeartbeat,
	})
}

func plannedUpdates(s *subsystems) supervisor.Component {
	if s.drill != nil {
		return supervisor.Skipped(names.Updates, "a drill installs and reboots nothing")
	}
	return supervisor.Component{Name: names.Updates, After: []string{names.APIServer}, Run: s.planner.Run}
}
