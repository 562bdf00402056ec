package network

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"

	"github.com/containerd/log"
	"github.com/flannel-io/flannel/pkg/backend"
	"github.com/flannel-io/flannel/pkg/ip"
	"github.com/flannel-io/flannel/pkg/ipmatch"
	"github.com/flannel-io/flannel/pkg/lease"
	"github.com/flannel-io/flannel/pkg/subnet"
	"github.com/flannel-io/flannel/pkg/subnet/kube"

	// The backends register themselves.
	_ "github.com/flannel-io/flannel/pkg/backend/hostgw"
	_ "github.com/flannel-io/flannel/pkg/backend/vxlan"
	_ "github.com/flannel-io/flannel/pkg/backend/wireguard"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/nodewatch"
)

// annotationPrefix is flannel's default prefix for annotations of Nodes.
const annotationPrefix = "flannel.alpha.coreos.com"

// externalInterface returns the interface for packets to other nodes: the configured one, or the
// one with the node's address.
func externalInterface(cfg config.Config, conf *subnet.Config) (*backend.ExternalInterface, error) {
	stack, err := ipmatch.GetIPFamily(conf.EnableIPv4, conf.EnableIPv6)
	if err != nil {
		return nil, fmt.Errorf("get address family of the network: %w", err)
	}
	var public ipmatch.PublicIPOpts
	for _, a := range cfg.Node.IPs {
		if a.Is4() && conf.EnableIPv4 {
			public.PublicIP = a.String()
		} else if a.Is6() && conf.EnableIPv6 {
			public.PublicIPv6 = a.String()
		}
	}
	by := cmp.Or(cfg.Network.Interface, public.PublicIP, public.PublicIPv6)
	ext, err := ipmatch.LookupExtIface(by, "", "", stack, public)
	if err != nil {
		return nil, fmt.Errorf("find interface %s for packets to other nodes: %w", by, err)
	}
	// flannel sends from the first address of the interface, which can be a floating or a temporary one.
	if a := net.ParseIP(public.PublicIP); a != nil {
		ext.IfaceAddr = a
	}
	if a := net.ParseIP(public.PublicIPv6); a != nil {
		ext.IfaceV6Addr = a
	}
	return ext, nil
}

// runFlannel runs flannel until ctx ends. It calls registered with the MTU for pods when the
// backend runs. The error is errLinkBroken if flannel must be started again.
func (n *Network) runFlannel(ctx context.Context, conf *subnet.Config, ext *backend.ExternalInterface, registered func(mtu int) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	flannel, err := subnetManager(ctx, n.cfg, n.in)
	if err != nil {
		return err
	}
	if n.in.NFTables { // only now may this node list the others
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() {
			if err := n.dropStrangers(ctx, addressesOf(ext)); err != nil && ctx.Err() == nil {
				log.G(ctx).WithError(err).Error("failed to keep the pod network closed to other machines")
			}
		})
	}
	manager := &nodeLeases{Manager: flannel, conf: conf, nodes: n.in.Nodes}
	return runBackend(ctx, manager, conf, ext, func(l *lease.Lease, mtu int) error {
		file := filepath.Join(n.cfg.Paths().Flannel, "subnet.env")
		if err := manager.HandleSubnetFile(file, conf, true, l.Subnet, l.IPv6Subnet, mtu); err != nil {
			return fmt.Errorf("write subnet file of flannel: %w", err)
		}
		return registered(mtu)
	})
}

func addressesOf(ext *backend.ExternalInterface) (list []netip.Addr) {
	for _, address := range []net.IP{ext.IfaceAddr, ext.IfaceV6Addr} {
		if parsed, isSet := netip.AddrFromSlice(address); isSet {
			list = append(list, parsed.Unmap())
		}
	}
	return list
}

// runBackend runs flannel's backend with the leases of a subnet manager.
func runBackend(ctx context.Context, manager subnet.Manager, conf *subnet.Config, ext *backend.ExternalInterface, registered func(l *lease.Lease, mtu int) error) error {
	others := newLeases(manager, conf)
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer others.stopBackend(cancel)
	defer context.AfterFunc(ctx, func() { others.stopBackend(cancel) })()
	b, err := backend.NewManager(running, others, ext).GetBackend(conf.BackendType)
	if err != nil {
		return fmt.Errorf("start flannel backend %s: %w", conf.BackendType, err)
	}
	network, err := b.RegisterNetwork(running, &wg, conf)
	if err != nil {
		return fmt.Errorf("register with flannel backend %s: %w", conf.BackendType, err)
	}
	if err := registered(network.Lease(), network.MTU()); err != nil {
		return err
	}
	wg.Go(func() { network.Run(running) })
	if err := manager.CompleteLease(ctx, network.Lease(), &wg); err != nil && ctx.Err() == nil {
		return fmt.Errorf("renew flannel lease: %w", err)
	}
	return restoreLeases(ctx, others, *network.Lease())
}

// subnetManager returns flannel's subnet manager, which stores leases in annotations of Nodes, but does
// not watch them. It reads its configuration from a file and the node's name from the environment.
func subnetManager(ctx context.Context, cfg config.Config, in Inputs) (subnet.Manager, error) {
	cfg.Network.Backend = unwatched
	conf, err := NetConf(cfg, in)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(cfg.Paths().Flannel, "net-conf.json")
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return nil, fmt.Errorf("create directory of flannel: %w", err)
	}
	if _, err := atomicfile.WriteIfChanged(file, conf, 0o644); err != nil {
		return nil, err
	}
	if err := os.Setenv("NODE_NAME", cfg.Node.Name); err != nil {
		return nil, fmt.Errorf("set node name for flannel: %w", err)
	}
	defer os.Unsetenv("NODE_NAME")
	if err := nodewatch.UntilAllowed(ctx, in.Kubeconfig, "/api/v1/nodes?limit=1"); err != nil {
		return nil, err
	}
	if err := overwritePublicIPs(ctx, cfg, in); err != nil {
		return nil, err
	}
	manager, err := kube.NewSubnetManager(ctx, "", in.Kubeconfig, annotationPrefix, file, false)
	if err != nil {
		return nil, fmt.Errorf("start subnet manager of flannel: %w", err)
	}
	return manager, nil
}

// leaseOf returns the node's own lease, with what packet rules need.
func leaseOf(node Node) *lease.Lease {
	l := &lease.Lease{}
	for _, c := range node.PodCIDRs {
		n := &net.IPNet{IP: c.Masked().Addr().AsSlice(), Mask: net.CIDRMask(c.Bits(), c.Addr().BitLen())}
		if c.Addr().Is4() {
			l.EnableIPv4, l.Subnet = true, ip.FromIPNet(n)
		} else {
			l.EnableIPv6, l.IPv6Subnet = true, ip.FromIP6Net(n)
		}
	}
	return l
}
