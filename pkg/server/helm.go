package server

import (
	"context"
	"os/exec"

	"github.com/kelp-project/kelp/pkg/addons/helm"
	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/program"
	"github.com/kelp-project/kelp/pkg/process"
)

func helmOptions(s *subsystems) helm.Options {
	return helm.Options{
		Kubeconfig: s.kubeconfig, HostsDir: s.config.Paths().ContainerdHosts, ClusterDomain: s.config.Network.ClusterDomain,
		Servers: registry.RunningAPIServers, Command: helmCommand,
	}
}

// helmCommand returns the command for an operation on a Helm release.
func helmCommand(ctx context.Context) (*exec.Cmd, error) {
	path, err := program.Path()
	if err != nil {
		return nil, err
	}
	command := child.Command(ctx, path, release.Command)
	command.Env = process.OutsideEnvironment()
	return command, nil
}
