package preflight

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestAddressesOfOtherMachinesAreErrors(t *testing.T) {
	t.Parallel()
	own, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	have := Interfaces{Names: []string{"lo", "eth0", "wg0"}, Addresses: []netip.Addr{own}}
	have.Host.Addresses = []config.HostAddress{{Addr: own, Interface: "eth0"}}
	for name, c := range map[string]struct {
		change func(*config.Config)
		want   string
	}{
		"own address":   {func(c *config.Config) { c.Node.IPs, c.API.BindAddress = []netip.Addr{own}, own }, ""},
		"all addresses": {func(c *config.Config) { c.API.BindAddress = netip.IPv4Unspecified() }, ""},
		"another node address": {
			func(c *config.Config) { c.Node.IPs = []netip.Addr{other} },
			"node.ips: 192.0.2.2 is not an address of this machine: set an address of this machine, or remove node.ips",
		},
		"another bind address": {
			func(c *config.Config) { c.API.BindAddress = other },
			"api.bindAddress: 192.0.2.2 is not an address of this machine: set an address of this machine, or remove api.bindAddress",
		},
		"address of another interface": {
			func(c *config.Config) { c.Node.IPs, c.Network.Interface = []netip.Addr{own}, "wg0" },
			"node.ips: 192.0.2.1 is an address of eth0, but network.interface is wg0: remove one of the two settings; for a public address, use node.externalIPs",
		},
		"another interface": {
			func(c *config.Config) { c.Network.Interface = "eth1" },
			"network.interface: this machine has no interface eth1: set one that ip link lists, or remove network.interface",
		},
	} {
		cfg := config.Default()
		c.change(&cfg)
		if got := texts(checkInterfaces(cfg, have, nil), Error); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := texts(checkInterfaces(config.Default(), have, errors.New("denied")), Error); got != "" {
		t.Errorf("without a list of interfaces: %q", got)
	}
}

// Problems of the machine are not those of a new configuration.
func TestNewErrorsAreThoseOfTheConfiguration(t *testing.T) {
	t.Parallel()
	before := Report{Findings: []Finding{failure("disk", "1 MB free", ""), good("addresses", "")}}
	now := Report{Findings: []Finding{failure("disk", "2 MB free", ""), failure("addresses", "other", ""), warning("time", "skew", "")}}
	if err := now.newErrors(before); err == nil || err.Error() != "other" {
		t.Errorf("got %v", err)
	}
	if err := before.newErrors(now); err != nil {
		t.Errorf("got %v", err)
	}
}

func TestOverlapsPreventOnlyTheFirstStart(t *testing.T) {
	t.Parallel()
	vpn := []config.Destination{{Prefix: netip.MustParsePrefix("10.43.7.0/24"), What: "the route of a VPN"}}
	cfg, _ := config.Default().Complete(config.Host{Name: "a"})
	joining := cfg
	joining.Server = "https://192.0.2.1:6443"
	const want = "network.serviceCIDRs: 10.43.0.0/16 overlaps the route of a VPN: choose unused ranges with --cluster-cidr and --service-cidr"
	if got := texts(checkRanges(cfg, config.Host{}, vpn), Error); got != want {
		t.Errorf("before the first start: %q", got)
	}
	if found := checkRanges(cfg, config.Host{Node: "a"}, vpn); len(found) != 1 || found[0].Level != Warning {
		t.Errorf("later: %v", found)
	}
	if found := checkRanges(joining, config.Host{}, vpn); found != nil {
		t.Errorf("without the ranges of the cluster: %v", found)
	}
}
