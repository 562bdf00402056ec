package controllermanager

import (
	"context"
	"fmt"
	"net"

	"k8s.io/kubernetes/pkg/controller/nodeipam"
	"k8s.io/kubernetes/pkg/controller/nodeipam/ipam"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
	"github.com/kelp-project/kelp/pkg/pki"
)

// ipamFlags are kube-controller-manager's flags for pod CIDRs. If the user sets one of them,
// kube-controller-manager assigns the CIDRs instead of NodeIPAM.
var ipamFlags = []string{"allocate-node-cidrs", "cidr-allocator-type", "controllers", "node-cidr-mask-size", "node-cidr-mask-size-ipv4", "node-cidr-mask-size-ipv6"}

// UsesNodeIPAM reports whether NodeIPAM assigns the nodes' pod CIDRs, instead of
// kube-controller-manager.
func UsesNodeIPAM(cfg config.Config) bool {
	return cfg.Network.Backend != config.BackendNone && !flags.HasArg(cfg.Args.ControllerManager, ipamFlags...)
}

// NodeIPAM is kube-controller-manager's node-ipam-controller. It runs separately because a node is
// not Ready without a pod CIDR, and the other controllers start about a second later.
type NodeIPAM struct {
	cfg   config.Config
	paths config.Paths
	nodes *nodecache.Cache
	ready readiness.Result
}

// NewNodeIPAM returns the controller. It does not start before Run.
func NewNodeIPAM(cfg config.Config, in Inputs, nodes *nodecache.Cache) *NodeIPAM {
	return &NodeIPAM{cfg: cfg, paths: in.Paths, nodes: nodes}
}

// Run assigns pod CIDRs to nodes until ctx ends. The API server must be serving already, or
// upstream waits ten seconds before it lists nodes again.
func (n *NodeIPAM) Run(ctx context.Context) error {
	client, err := kubeclient.New(pki.KubeconfigOf(n.paths, pki.Kelp))
	if err != nil {
		return err
	}
	var podCIDRs, serviceCIDRs []*net.IPNet
	var masks []int
	for _, p := range n.cfg.Network.ClusterCIDRs {
		_, bits, _ := nodeMask(p)
		podCIDRs = append(podCIDRs, &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())})
		masks = append(masks, bits)
	}
	for _, p := range n.cfg.Network.ServiceCIDRs {
		serviceCIDRs = append(serviceCIDRs, &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())})
	}
	serviceCIDRs = append(serviceCIDRs, nil, nil) // without dual stack, there is no second CIDR
	nodes, err := n.nodes.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	controller, err := nodeipam.NewNodeIpamController(ctx, nodes, nil, client, podCIDRs, serviceCIDRs[0], serviceCIDRs[1], masks, ipam.RangeAllocatorType)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return fmt.Errorf("start node-ipam-controller: %w", err)
	}
	n.ready.Set(nil)
	defer n.ready.Reset()
	controller.Run(ctx)
	return nil
}

// Ready returns an error until the controller has started.
func (n *NodeIPAM) Ready(context.Context) error {
	return n.ready.Err("nodes are not listed yet")
}
