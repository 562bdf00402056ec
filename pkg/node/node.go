package node

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/memory"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/containerd"
	"github.com/kelp-project/kelp/pkg/node/hostruntime"
	"github.com/kelp-project/kelp/pkg/node/images"
	"github.com/kelp-project/kelp/pkg/node/kubelet"
	"github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/node/network"
	"github.com/kelp-project/kelp/pkg/node/networkpolicy"
	"github.com/kelp-project/kelp/pkg/node/paths"
	"github.com/kelp-project/kelp/pkg/node/peers"
	"github.com/kelp-project/kelp/pkg/node/proxy"
	"github.com/kelp-project/kelp/pkg/pki"
)

// readyTimeout limits how long components that a node does not need to be Ready leave the CPU
// to the others. A node may not become ready by itself, for example without a CNI plugin.
const readyTimeout = 2 * time.Second

// Node contains the components of this machine's node.
type Node struct {
	Containerd    *containerd.Containerd
	HostRuntime   *hostruntime.Runtime // replaces Containerd if it is not nil
	Images        *images.Importer
	Network       *network.Network
	Kubelet       *kubelet.Kubelet
	Proxy         *proxy.Proxy
	NetworkPolicy *networkpolicy.Enforcer
	Labels        *labels.Client
	Peers         *peers.Prober
	Nodes         *nodecache.Cache
	Paths         *paths.Checker // nil with the CNI plugin of a user
	NFTables      bool           // whether nft works on this host
}

// WaitUntilReady waits until the node is ready, or for 2 seconds.
func (n *Node) WaitUntilReady(ctx context.Context) {
	_ = poll.Until(ctx, readyTimeout, n.Kubelet.Ready) // after the timeout the caller continues
}

// New inspects the host and returns the node's components. With ErrNoPacketFilter it returns
// them, too: all except kube-proxy can run.
func New(ctx context.Context, cfg config.Config) (*Node, error) {
	host, err := InspectHost(ctx, cfg)
	kubeconfig := pki.KubeconfigOf(cfg.Paths(), pki.Kubelet)
	nodes := nodecache.New(func() (kubernetes.Interface, error) { return kubeclient.New(kubeconfig) })
	prober := NewProber(cfg, nodes)
	proxyIn := proxyInputs(cfg, host, err)
	proxyIn.Avoided = prober.AvoidedNodes
	proxyIn.InPodCIDR = prober.InPodCIDR
	importer := images.New(cfg)
	runtimeIn := containerdInputs(host)
	runtimeIn.ImportPending = importer.Pending
	var n *Node
	runtimeIn.ClaimPaths = func(pod types.UID, container string) []string { return n.Kubelet.ClaimPaths(pod, container) }
	n = &Node{
		Images:     importer,
		Peers:      prober,
		Nodes:      nodes,
		Containerd: containerd.New(cfg, runtimeIn),
		Network:    network.New(cfg, network.Inputs{Kubeconfig: kubeconfig, Nodes: nodes, NFTables: host.NFTables}),
		Proxy:      proxy.New(cfg, proxyIn),
		Labels:     labels.New(cfg, kubeconfig),
		NFTables:   host.NFTables,
	}
	prober.UsePods(n.Proxy.PodsOn)
	n.Paths = n.newPathChecker(cfg, nodes, kubeconfig)
	in := kubeletInputs(cfg, host, n.Containerd)
	in.Registered = n.Labels.Reapply // the kubelet may not set all of them
	nri := cfg.Paths().NRISocket
	if cfg.Containerd.External() {
		n.HostRuntime, nri = hostruntime.New(cfg), ""
		in.HostCgroupDriver = func() string { return n.HostRuntime.Info().CgroupDriver }
	}
	n.Kubelet = kubelet.New(cfg, in)
	n.NetworkPolicy = networkpolicy.New(cfg, networkpolicy.Inputs{
		Kubeconfig: kubeconfig, Socket: nri, Plugin: containerd.PolicyPlugin,
		NFTables: host.NFTables, WaitUntilReady: n.WaitUntilReady,
		Record: cfg.Paths().PolicyNamespaces,
	})
	return n, err
}

// NewProber returns the prober of this machine.
func NewProber(cfg config.Config, nodes *nodecache.Cache) *peers.Prober {
	return peers.New(peers.Options{
		Node: cfg.Node.Name, Nodes: nodes, Enabled: !cfg.Failover.Disable, PodsAnswer: cfg.NetworkPolicyEnabled(),
		IPv6: len(cfg.Node.IPs) > 0 && cfg.Node.IPs[0].Is6(), UseExternalIPs: cfg.Network.UseExternalIPs,
	})
}

// NewDryRun returns a node for Check and for reading arguments, which cannot run. Unlike New
// it may be called while a node runs. With ErrNoPacketFilter it returns a node, too.
func NewDryRun(ctx context.Context, cfg config.Config) (*Node, error) {
	host, err := InspectHost(ctx, cfg)
	runtime := containerd.NewDryRun(cfg, containerdInputs(host))
	return &Node{
		Containerd: runtime,
		Kubelet:    kubelet.New(cfg, kubeletInputs(cfg, host, runtime)),
		Proxy:      proxy.New(cfg, proxyInputs(cfg, host, err)),
	}, err
}

// Check returns what is wrong with the user's arguments and drop-ins.
func (n *Node) Check() error {
	return errors.Join(n.Kubelet.Check(), n.Proxy.Check(), n.Containerd.Check())
}

func containerdInputs(host Host) containerd.Inputs {
	return containerd.Inputs{
		SystemdCgroup:       host.SystemdCgroup,
		RestrictOOMScoreAdj: host.OOMScoreAdj != nil,
		Runtimes:            host.Runtimes,
	}
}

func kubeletInputs(cfg config.Config, host Host, runtime *containerd.Containerd) kubelet.Inputs {
	p := cfg.Paths()
	return kubelet.Inputs{
		Serving:    pki.FilesOf(p, pki.KubeletServing),
		ClientCA:   pki.FilesOf(p, pki.Kubelet).CA,
		Kubeconfig: pki.KubeconfigOf(p, pki.Kubelet),
		ResolvConf: filepath.Join(p.RunDir, "resolv.conf"),

		CgroupDriver: runtime.CgroupDriver(),
		OOMScoreAdj:  host.OOMScoreAdj,
		MaxOpenFiles: host.MaxOpenFiles,
		Memory:       memory.OfNode(os.DirFS("/"), "/"),
	}
}

func proxyInputs(cfg config.Config, host Host, hostError error) proxy.Inputs {
	return proxy.Inputs{
		Kubeconfig:        pki.KubeconfigOf(cfg.Paths(), pki.Kubelet),
		OOMScoreAdj:       host.OOMScoreAdj,
		NFTables:          host.NFTables,
		ConntrackLimits:   host.ConntrackLimits,
		ConntrackTimeouts: host.ConntrackTimeouts,
		HostError:         hostError,
	}
}

// KeptLogs returns the handler of podlogs.NodePath. The node is nil on a server without a kubelet.
func (n *Node) KeptLogs() http.Handler {
	if n == nil || n.Kubelet == nil {
		return http.NotFoundHandler()
	}
	return n.Kubelet.KeptLogs
}
