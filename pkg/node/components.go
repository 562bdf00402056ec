package node

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/containerd"
	"github.com/kelp-project/kelp/pkg/node/filelimits"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/node/kubelet"
	"github.com/kelp-project/kelp/pkg/node/links"
	"github.com/kelp-project/kelp/pkg/node/payload"
	"github.com/kelp-project/kelp/pkg/node/proxy"
	"github.com/kelp-project/kelp/pkg/node/shutdown"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// ComponentNames returns the names of the components that a machine without a kubelet lacks.
func ComponentNames() []string {
	return []string{names.Binaries, names.Containerd, names.Images, names.Network, names.Kubelet, names.KubeProxy, names.NodeLabels, names.NetworkPolicy, names.StandardPaths, names.FileLimits}
}

// Options are the settings that differ between servers and agents.
type Options struct {
	// After names the components that provide certificates and kubeconfigs.
	After []string
	// API waits until the API server responds.
	API supervisor.Wait
	// Images are those of kelp image import.
	Images containerd.ImageSource
	// Essential ends the process when a component of the node fails.
	Essential bool
	// Announcer has the floating addresses, which the node hands over at a shutdown.
	Announcer *floating.Announcer
	// Restart restarts the process.
	Restart func()
}

// restartDelay is how long a failed component that cannot run again in this process stays
// down before the process restarts. A restart interrupts a server's API for some seconds.
const restartDelay = 10 * time.Minute

// WaitForKubelet returns the wait of components that leave the CPU to the kubelet during the start.
func (n *Node) WaitForKubelet() supervisor.Wait {
	return supervisor.Wait{For: names.Kubelet, State: "ready, or " + readyTimeout.String(), Until: func(ctx context.Context) error {
		n.WaitUntilReady(ctx)
		return ctx.Err()
	}}
}

// UnpackBinaries unpacks runc, containerd's shim and the CNI plugins if they are missing.
func UnpackBinaries(ctx context.Context, paths config.Paths) error {
	return payload.Unpack(ctx, payload.Dirs{Bin: paths.Bin, CNIBin: paths.CNIBin})
}

// Components returns the components of the node.
func Components(cfg config.Config, n *Node, volumes kubelet.Volumes, opts Options) []supervisor.Component {
	stop := shutdown.Options{
		Node: cfg.Node.Name, ContainerdSocket: cfg.Paths().ContainerdSocket, HandOver: opts.Announcer.Leave, Restart: opts.Restart,
		ClusterDNS: cfg.Network.ClusterDNS, ClusterDomain: cfg.Network.ClusterDomain, AwaitImages: n.Images.AwaitPackaged,
	}
	if !cfg.Containerd.External() && cfg.Network.Backend != config.BackendNone {
		stop.KeepSandboxes = n.Containerd.KeepSandboxes
	}
	runKubelet := func(ctx context.Context) error { return n.Kubelet.Run(ctx, volumes, stop) }
	api, kubelet := []supervisor.Wait{opts.API}, []supervisor.Wait{opts.API, n.WaitForKubelet()}
	kubeProxy := supervisor.Component{Name: names.KubeProxy, After: opts.After, Waits: kubelet, Run: n.Proxy.Run, Ready: n.Proxy.Ready}
	if !cfg.KubeProxyEnabled() {
		removeRules := func(ctx context.Context) error { return proxy.RemoveRules(ctx, cfg.Paths()) }
		kubeProxy = supervisor.Component{Name: names.KubeProxy, Once: true, Run: removeRules, Message: func() string { return "disabled" }}
	}
	unpack := func(ctx context.Context) error { return UnpackBinaries(ctx, cfg.Paths()) }
	usual := links.New(cfg)
	withContainerd := append([]string{names.Containerd}, opts.After...)
	list := []supervisor.Component{
		{Name: names.Binaries, Once: true, Run: unpack, AbandonStartAfter: supervisor.StartGrace},
		n.runtimeComponent(cfg, usual, opts.Images),
		{Name: names.StandardPaths, After: []string{names.Containerd}, Run: usual.Run, Ready: usual.Ready, Message: usual.Message},
		{Name: names.Images, After: []string{names.Containerd}, Waits: kubelet, Run: n.Images.Run, Ready: n.Images.Ready},
		{
			Name: names.Kubelet, After: withContainerd, Waits: api,
			Run: runKubelet, Ready: n.Kubelet.Ready, Revision: n.Kubelet.Revision, AbandonStartAfter: supervisor.StartGrace,
		},
		kubeProxy,
		{Name: names.FileLimits, Run: func(ctx context.Context) error { return filelimits.Run(ctx, cfg.Paths(), n.Kubelet.Logs) }},
		{Name: names.NodeLabels, After: []string{names.Kubelet}, Run: n.Labels.Run},
		{Name: names.PeerProbes, After: []string{names.KubeProxy, names.Kubelet}, Run: n.Peers.Run, Message: n.Peers.Message},
	}
	if cfg.Network.Backend == config.BackendNone {
		list = append(list,
			supervisor.Skipped(names.NetworkPolicy, "network.backend is none: your CNI plugin enforces network policies"),
			supervisor.Skipped(names.Network, "network.backend is none: install a CNI plugin"))
	} else {
		// New containers wait for this component, so it does not wait for the API server.
		enforce := func(ctx context.Context) error { return n.NetworkPolicy.Run(ctx, opts.API.Until) }
		list = append(list,
			supervisor.Component{Name: names.NetworkPolicy, After: withContainerd, Run: enforce, Ready: n.NetworkPolicy.Ready, Message: n.NetworkPolicy.Message},
			supervisor.Component{Name: names.Network, After: opts.After, Waits: api, Run: n.Network.Run, Ready: n.Network.Ready},
			n.pathProbes())
	}
	for i := range list {
		list[i].Essential, list[i].RestartDelay = opts.Essential, restartDelay
	}
	return list
}
