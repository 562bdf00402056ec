package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/apiserver"
	"github.com/kelp-project/kelp/pkg/controlplane/controllermanager"
	"github.com/kelp-project/kelp/pkg/controlplane/scheduler"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/node"
)

// upstreamComponent is a component that takes arguments.
type upstreamComponent struct {
	name       string
	supervised string // its name in kelp status
	// merge returns kelp's and the user's arguments, or an error if upstream rejects them.
	merge func() (*arguments.Set, error)
	// check returns an error if the component would not start with them.
	check func() error
}

// upstreamComponents lists the components that take arguments. The node is nil if the agent is
// disabled.
func upstreamComponents(cfg config.Config, n *node.Node) []upstreamComponent {
	paths := cfg.Paths()
	api := apiserver.New(cfg, apiServerInputs(cfg, datastore.NewServing(cfg).Endpoint()))
	manager := controllermanager.New(cfg, controllermanager.Inputs{Paths: paths})
	sched := scheduler.New(cfg, scheduler.Inputs{Paths: paths})
	member := datastore.EtcdInputs(cfg, paths)
	list := []upstreamComponent{
		{"kube-apiserver", names.APIServer, api.Merged, api.Check},
		{"kube-controller-manager", names.ControllerManager, manager.Merged, manager.Check},
		{"kube-scheduler", names.Scheduler, sched.Merged, sched.Check},
		{"etcd", names.Datastore, func() (*arguments.Set, error) { return etcd.Merged(member) }, func() error { return etcd.Check(member) }},
	}
	if n == nil {
		return list
	}
	return append(list,
		upstreamComponent{"kubelet", names.Kubelet, n.Kubelet.Merged, n.Kubelet.Check},
		upstreamComponent{"kube-proxy", names.KubeProxy, n.Proxy.Merged, n.Proxy.Check})
}

// checkArguments returns an error if a component would reject its arguments or drop-ins.
func checkArguments(cfg config.Config, n *node.Node) error {
	var problems []error
	for _, c := range upstreamComponents(cfg, n) {
		problems = append(problems, c.check())
	}
	if n != nil {
		problems = append(problems, n.Containerd.Check())
	}
	return errors.Join(problems...)
}

// checkStart is checkArguments, but on a server that has run before it only logs mistakes in the
// drop-ins of the node. After a reboot the control plane must start. Without a fallback, the component
// fails, and is retried when the mistake is corrected.
func checkStart(ctx context.Context, cfg config.Config, n *node.Node) error {
	err := checkArguments(cfg, n)
	if err == nil || n == nil || !datadir.Established(cfg.Paths()) {
		return err
	}
	plain := cfg
	plain.Kubelet.ConfigDir, plain.Containerd.ConfigDir = "", ""
	without, _ := node.NewDryRun(ctx, plain) // validate has checked the host
	if checkArguments(plain, without) != nil {
		return err
	}
	log.G(ctx).WithError(err).Error("node cannot start because of its drop-ins")
	return nil
}

// Arguments returns the arguments of a component. The prefix "kube-" of its name is optional.
func Arguments(cfg config.Config, n *node.Node, component string) (*arguments.Set, error) {
	list := upstreamComponents(cfg, n)
	i := slices.IndexFunc(list, func(c upstreamComponent) bool {
		return strings.TrimPrefix(c.name, "kube-") == strings.TrimPrefix(component, "kube-")
	})
	if i < 0 {
		var known []string
		for _, c := range list {
			known = append(known, c.name)
		}
		return nil, fmt.Errorf("unknown component %q: must be one of %s", component, strings.Join(known, ", "))
	}
	return list[i].merge()
}
