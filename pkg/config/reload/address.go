package reload

import (
	"context"
	"net/netip"
	"slices"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
)

// followAddress restarts kelp when this machine has got other addresses, for example from DHCP.
func (r *Reloader) followAddress(ctx context.Context, desired config.Config, origins config.Origins) {
	const setting = "node.ips"
	host, _ := config.HostAddresses() // without them, the node keeps its address
	if !r.origins[setting].Computed || !origins[setting].Computed || !moved(r.running.Node.IPs, desired.Node.IPs, host) {
		return
	}
	// Without a default route the network may only be down, and the address be that of another one.
	now, _ := config.DetectHost()
	unrouted := func(a netip.Addr) bool {
		return a != now.IPv4 && a != now.IPv6 && !slices.Contains(r.running.Node.IPs, a)
	}
	if desired.Network.Interface == "" && slices.ContainsFunc(desired.Node.IPs, unrouted) {
		return
	}
	log.G(ctx).WithField("address", desired.Node.IPs).Info("addresses of this machine have changed, restarting")
	r.opts.Restart()
}

// moved reports whether the machine has lost an address of its node, and has all the new ones. If it
// has only got a better default route, for example from a VPN, the node keeps its address.
func moved(node, next, host []netip.Addr) bool {
	missing := func(a netip.Addr) bool { return !slices.Contains(host, a) }
	return slices.ContainsFunc(node, missing) && len(next) > 0 && !slices.ContainsFunc(next, missing)
}
