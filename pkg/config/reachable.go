package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/net/http/httpproxy"
	"golang.org/x/sys/unix"
)

// Destination is a network or an address that this machine can reach without kelp.
type Destination struct {
	netip.Prefix
	What    string // such as "the route to 10.42.7.0/24 on tun0"
	Gateway bool   // it is a route through another machine
}

// Overlap is a destination in a CIDR of the cluster, or around one.
type Overlap struct {
	Setting string
	CIDR    netip.Prefix
	With    Destination
}

// Hides reports whether the whole destination becomes unreachable. Otherwise only a part of it does,
// which may be unused.
func (o Overlap) Hides() bool { return o.With.Bits() >= o.CIDR.Bits() }

// Error returns the message.
func (o Overlap) Error() string {
	return fmt.Sprintf("%s: %s overlaps %s", o.Setting, o.CIDR, o.With.What)
}

// Overlaps compares the CIDRs of pods and Services with what the machine can reach. Once a pod network
// can exist on the machine, routes that can be its own do not count.
func (c Config) Overlaps(reachable []Destination, hasPods bool) []Overlap {
	var found []Overlap
	for _, d := range slices.Concat(reachable, c.destinations()) {
		for _, p := range c.Network.ClusterCIDRs {
			inside := d.Bits() >= p.Bits()
			own := hasPods && inside && (c.Network.Backend == BackendNone || c.Network.Backend == BackendHostGW && d.Gateway)
			if p.Overlaps(d.Prefix) && !own {
				found = append(found, Overlap{clusterCIDRs, p, d})
			}
		}
		for _, p := range c.Network.ServiceCIDRs {
			own := hasPods && d.Prefix == p // a host without a default route needs one for Services
			if p.Overlaps(d.Prefix) && !own {
				found = append(found, Overlap{serviceCIDRs, p, d})
			}
		}
	}
	return found
}

// destinations returns the addresses of other machines in the configuration.
func (c Config) destinations() []Destination {
	found := slices.Concat(hostOf("the server", c.Server), hostOf("the S3 endpoint", c.S3.Endpoint))
	for endpoint := range strings.SplitSeq(c.Datastore.Endpoint, ",") {
		found = append(found, hostOf("the datastore", endpoint)...)
	}
	return found
}

// Reachable returns the routes of all tables, their gateways, the DNS servers and the HTTP proxy of
// this machine, without the routes of pod networks. It omits what it cannot read.
func Reachable() []Destination {
	found := routes()
	for _, file := range []string{"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"} {
		text, _ := os.ReadFile(file)
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); len(f) > 1 && f[0] == "nameserver" {
				found = append(found, hostOf("the DNS server", f[1])...)
			}
		}
	}
	proxy := httpproxy.FromEnvironment()
	found = slices.Concat(found, hostOf("the HTTP proxy", proxy.HTTPSProxy), hostOf("the HTTP proxy", proxy.HTTPProxy))
	slices.SortStableFunc(found, func(a, b Destination) int { return strings.Compare(a.What, b.What) })
	return slices.Compact(found)
}

// shortestPrefix is the length of the largest network that counts. VPNs replace the default route with
// larger ones, such as 0.0.0.0/1.
const shortestPrefix = 8

func routes() []Destination {
	names, _ := interfaceNames()
	list, _ := netlink.RouteListFiltered(netlink.FAMILY_ALL, &netlink.Route{Table: unix.RT_TABLE_UNSPEC}, netlink.RT_FILTER_TABLE)
	var found []Destination
	for _, r := range list {
		name := names[linkOf(r)]
		if r.Type != unix.RTN_UNICAST && r.Type != unix.RTN_LOCAL || hasPrefix(name, podInterfaces) {
			continue
		}
		if r.Gw != nil {
			found = append(found, hostOf("the router", r.Gw.String())...)
		}
		p, err := netip.ParsePrefix(r.Dst.String())
		switch {
		case err != nil || p.Bits() < shortestPrefix:
		case r.Type == unix.RTN_LOCAL:
			found = append(found, Destination{Prefix: p, What: fmt.Sprintf("the address %s of %s", p.Addr(), name)})
		default:
			found = append(found, Destination{Prefix: p, What: fmt.Sprintf("the route to %s on %s", p, name), Gateway: r.Gw != nil})
		}
	}
	return found
}

// hostOf returns the destination of an IP address, or of a URL or HOST:PORT with one.
func hostOf(what, text string) []Destination {
	a, err := netip.ParseAddr(text)
	if err != nil {
		if !strings.Contains(text, "://") {
			text = "//" + text
		}
		u, err := url.Parse(text)
		if err != nil {
			return nil
		}
		if a, err = netip.ParseAddr(u.Hostname()); err != nil {
			return nil
		}
	}
	a = a.Unmap().WithZone("")
	return []Destination{{Prefix: netip.PrefixFrom(a, a.BitLen()), What: what + " " + a.String()}}
}
