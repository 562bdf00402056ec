package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/containerd"
)

// InputChecks returns the checks of all inputs of this machine's node. They may run while a node runs.
func InputChecks(ctx context.Context, cfg config.Config) []inputs.Check {
	if cfg.Components.DisableAgent {
		return nil
	}
	n, _ := NewDryRun(ctx, cfg) // the packet filter is no input
	checkPods := func() error {
		if n.Kubelet.Check() != nil {
			return nil //nolint:nilerr // the check of the start reports it
		}
		return n.Kubelet.CheckPods()
	}
	return []inputs.Check{
		{Input: names.Containerd, Code: health.StartInputInvalid, Run: n.Containerd.Check},
		{Input: names.Kubelet, Code: health.StartInputInvalid, Run: n.Kubelet.Check},
		{Input: names.KubeProxy, Code: health.StartInputInvalid, Run: n.Proxy.Check},
		{Input: names.Kubelet, Code: health.InputRejected, Run: checkPods},
		{Input: names.Kubelet, Code: health.InputIgnored, Followed: true, Run: n.Kubelet.CheckStaticPods},
		{Input: "containerd.registries", Code: health.InputRejected, Followed: true, Run: func() error { return checkRegistries(cfg) }},
	}
}

func checkRegistries(cfg config.Config) error {
	if cfg.Containerd.External() {
		return nil
	}
	text, err := os.ReadFile(cfg.Containerd.Registries)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil // it is optional, and often only root can read it
	}
	if err != nil {
		return fmt.Errorf("read registries file: %w", err)
	}
	return containerd.CheckRegistries(cfg.Containerd.Registries, text)
}
