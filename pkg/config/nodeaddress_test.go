package config

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

// hostOfInterfaces returns a host with addresses such as "eth0 10.0.2.15". The first of each IP family
// has the default route, unless it is marked with "unrouted".
func hostOfInterfaces(registered string, addresses ...string) Host {
	h := Host{Name: "a"}
	for _, text := range strings.Fields(registered) {
		h.Registered = append(h.Registered, netip.MustParseAddr(text))
	}
	for _, text := range addresses {
		f := strings.Fields(text)
		a := HostAddress{Addr: netip.MustParseAddr(f[1]), Interface: f[0], Transient: strings.HasSuffix(text, "deprecated")}
		h.Addresses = append(h.Addresses, a)
		if route := map[bool]*netip.Addr{false: &h.IPv4, true: &h.IPv6}[a.Is6()]; len(f) == 2 && !route.IsValid() {
			*route = a.Addr
		}
	}
	return h
}

func TestChoiceOfTheNodeAddress(t *testing.T) {
	t.Parallel()
	const dual = "cluster-cidr: 10.42.0.0/16,fd00:42::/56\n"
	two := []string{"eth0 10.0.2.15", "eth1 192.168.56.10", "eth1 192.168.56.99", "eth0 2001:db8::15", "eth1 fd00:56::10"}
	for _, c := range []struct {
		name, config string
		host         Host
		want         string // "" if kelp waits for an address
	}{
		{"default route", "", hostOfInterfaces("", two...), "10.0.2.15"},
		{"new default route", "", hostOfInterfaces("192.168.56.99", two...), "192.168.56.99"},
		{"registered address is gone", "", hostOfInterfaces("192.168.1.5", two...), "10.0.2.15"},
		{"node-ip moves the node", "node-ip: 10.0.2.15", hostOfInterfaces("192.168.56.10", two...), "10.0.2.15"},
		{"interface", dual + "flannel-iface: eth1", hostOfInterfaces("", two...), "192.168.56.10 fd00:56::10"},
		{"interface moves the node", "flannel-iface: eth1", hostOfInterfaces("10.0.2.15", two...), "192.168.56.10"},
		{"registered on the interface", "flannel-iface: eth1", hostOfInterfaces("192.168.56.99", two...), "192.168.56.99"},
		{"interface comes later", "flannel-iface: wg0", hostOfInterfaces("", two...), ""},
		{"advertise address", dual + "advertise-address: 192.168.56.10", hostOfInterfaces("", two...), "192.168.56.10 fd00:56::10"},
		{"bind address", "bind-address: 192.168.56.10", hostOfInterfaces("", two...), "192.168.56.10"},
		{"bind address of a registered node", "bind-address: 192.168.56.10", hostOfInterfaces("10.0.2.15", two...), "10.0.2.15"},
		{"advertised address of keepalived", "advertise-address: 192.168.56.99", hostOfInterfaces("", two...), "10.0.2.15"},
		{"advertised address of a router", "advertise-address: 203.0.113.1", hostOfInterfaces("", two...), "10.0.2.15"},
		{"floating address", "flannel-iface: eth0", hostOfInterfaces("", "eth0 10.0.2.200 deprecated", "eth0 10.0.2.15"), "10.0.2.15"},
		{"no default route", "", hostOfInterfaces("", "docker0 172.17.0.1 unrouted", "eth0 10.0.2.15 unrouted"), "10.0.2.15"},
		{"only a bridge", "", hostOfInterfaces("", "docker0 172.17.0.1 unrouted"), "172.17.0.1"},
		{"IPv6 comes later", dual, hostOfInterfaces("", "eth0 10.0.2.15", "tailscale0 fd7a::1 unrouted"), "10.0.2.15 and waits"},
		{"network is down", "", hostOfInterfaces("10.0.2.15", "docker0 172.17.0.1 unrouted", "flannel.1 10.42.0.0 unrouted"), ""},
	} {
		got, err := loadText(t, c.config).Complete(c.host)
		var missing *MissingAddressError
		if ips := strings.Join(Texts(got.Node.IPs), " "); ips != strings.TrimSuffix(c.want, " and waits") || errors.As(err, &missing) != (c.want == "" || ips != c.want) {
			t.Errorf("%s: got %q and %v, want %q", c.name, ips, err, c.want)
		}
	}
}

func TestOverlapsWithWhatTheHostReaches(t *testing.T) {
	t.Parallel()
	route := func(cidr string) []Destination {
		return []Destination{{Prefix: netip.MustParsePrefix(cidr), What: cidr, Gateway: true}}
	}
	for _, c := range []struct {
		config    string
		reachable []Destination
		hasPods   bool
		want      string
	}{
		{"", route("192.168.0.0/16"), false, ""},
		{"", route("10.42.7.0/24"), false, "hides 10.42.7.0/24"},
		{"", route("10.42.7.0/24"), true, "hides 10.42.7.0/24"},
		{"", route("10.0.0.0/8"), false, "in 10.0.0.0/8, in 10.0.0.0/8"},
		{"", hostOf("DNS", "10.43.0.2"), false, "hides DNS 10.43.0.2"},
		{"cluster-cidr: 10.128.0.0/16", route("10.42.7.0/24"), false, ""},
		{"server: https://10.43.1.1:6443", nil, false, "hides the server 10.43.1.1"},
		{"datastore-endpoint: postgres://u:p@10.42.0.5/kelp", nil, false, "hides the datastore 10.42.0.5"},
		{"network: host-gw", route("10.42.7.0/24"), true, ""},
		{"", route("10.43.0.0/16"), true, ""},
	} {
		var got []string
		for _, o := range loadText(t, c.config).Overlaps(c.reachable, c.hasPods) {
			got = append(got, map[bool]string{true: "hides ", false: "in "}[o.Hides()]+o.With.What)
		}
		if text := strings.Join(got, ", "); text != c.want {
			t.Errorf("%q with %v: got %q, want %q", c.config, c.reachable, text, c.want)
		}
	}
}
