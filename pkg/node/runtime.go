package node

import (
	"context"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/containerd"
	"github.com/kelp-project/kelp/pkg/node/hostruntime"
	"github.com/kelp-project/kelp/pkg/node/limits"
	"github.com/kelp-project/kelp/pkg/node/links"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// runtimeComponent returns the component of the embedded containerd, or of the host's runtime.
func (n *Node) runtimeComponent(cfg config.Config, usual *links.Links, source containerd.ImageSource) supervisor.Component {
	c := supervisor.Component{
		Name: names.Containerd, After: []string{names.Binaries},
		Ready: n.Containerd.Ready, Message: n.Containerd.Message, Revision: n.Containerd.Revision, AbandonStartAfter: supervisor.StartGrace,
	}
	run := func(ctx context.Context) error {
		return n.limitsKeeper(cfg).During(ctx, func(ctx context.Context) error { return n.Containerd.Run(ctx, source) })
	}
	if cfg.Containerd.External() {
		run, c.Ready, c.Message = n.HostRuntime.Run, n.HostRuntime.Ready, n.HostRuntime.Message
	}
	c.Run = func(ctx context.Context) error {
		if err := hostruntime.CheckSwitch(cfg.Paths()); err != nil {
			return err
		}
		if err := usual.Release(); err != nil {
			return err
		}
		return run(ctx)
	}
	return c
}

// limitsKeeper returns a Keeper that tells the owners of pods through events, once the node is ready.
func (n *Node) limitsKeeper(cfg config.Config) *limits.Keeper {
	p := cfg.Paths()
	announce := func(ctx context.Context, notice limits.Notice) {
		if err := poll.Forever(ctx, n.Kubelet.Ready); err != nil {
			return
		}
		client, err := kubeclient.New(pki.KubeconfigOf(p, pki.Kubelet))
		if err != nil {
			return // The log has the notice, too.
		}
		kubeclient.Record(ctx, client, kubeclient.Event{
			Object: notice.Pod, Warning: true, Reason: notice.Reason, Message: notice.Message,
			Component: names.Containerd, Node: cfg.Node.Name, Once: true,
		})
	}
	return &limits.Keeper{Bundles: containerd.Bundles(p.ContainerdState), Socket: p.ContainerdSocket, Announce: announce}
}
