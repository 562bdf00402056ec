package floating

import (
	"net"
	"net/netip"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

func testHost(t *testing.T) host {
	t.Helper()
	const floating, permanent, forever = unix.IFA_F_DEPRECATED | unix.IFA_F_NOPREFIXROUTE, unix.IFA_F_PERMANENT, -1
	var addresses []netlink.Addr
	for _, a := range []struct {
		text                  string
		link, flags, lifetime int
	}{
		{"192.0.2.80/32", 1, floating, 100},
		{"192.0.2.10/24", 1, 0, 3600},
		{"192.0.2.81/32", 1, floating, 100},
		{"192.0.2.82/32", 1, floating | permanent, forever}, // of another load balancer
		{"2001:db8::10/128", 1, unix.IFA_F_NOPREFIXROUTE, 3600},
		{"10.42.0.1/32", 2, permanent, forever},
		{"198.51.100.1/24", 3, permanent, forever},
	} {
		network, err := netlink.ParseIPNet(a.text)
		if err != nil {
			t.Fatal(err)
		}
		addresses = append(addresses, netlink.Addr{IPNet: network, LinkIndex: a.link, Flags: a.flags, ValidLft: a.lifetime})
	}
	attrs := func(index int, name string) netlink.LinkAttrs {
		return netlink.LinkAttrs{Index: index, Name: name, EncapType: "ether", HardwareAddr: net.HardwareAddr{2, 0, 0, 0, 0, byte(index)}}
	}
	return describeHost([]netlink.Link{
		&netlink.Device{LinkAttrs: attrs(1, "eth0")}, &netlink.Veth{LinkAttrs: attrs(2, "pod")},
		&netlink.Wireguard{LinkAttrs: netlink.LinkAttrs{Index: 3, Name: "wg0", EncapType: "none"}}, &netlink.Device{LinkAttrs: attrs(4, "eth1")},
	}, addresses)
}

func TestInterfaceOfAnAddress(t *testing.T) {
	t.Parallel()
	for ip, want := range map[string]string{
		"192.0.2.5": "eth0", "192.0.2.0": "", "192.0.2.255": "", "2001:db8::5": "eth0", "2001:db8::": "", "10.42.0.2": "", "198.51.100.5": "",
	} {
		if l, _ := testHost(t).linkFor(netip.MustParseAddr(ip)); l.Name != want {
			t.Errorf("%s is on %q, want %q", ip, l.Name, want)
		}
	}
}

func TestAddressesOfOtherProgramsAreNotFloating(t *testing.T) {
	t.Parallel()
	h, first := testHost(t), netip.MustParseAddr("192.0.2.80")
	second, other := first.Next(), first.Next().Next()
	if len(h.floating) != 2 || h.floating[first] != 1 || h.floating[second] != 1 || !h.fixed[other] {
		t.Errorf("floating %v, fixed %v", h.floating, h.fixed)
	}
	if !h.leading[first] || h.leading[second] {
		t.Errorf("before the address of the machine: %v", h.leading)
	}
}

func TestReportHasTheRangesInSubnets(t *testing.T) {
	t.Parallel()
	ranges := []netip.Prefix{netip.MustParsePrefix("192.0.2.80/29"), netip.MustParsePrefix("2001:db8::/48"), netip.MustParsePrefix("203.0.113.0/24")}
	const want = `{"ranges":["192.0.2.80/29","2001:db8::/64"],"macs":["02:00:00:00:00:01","02:00:00:00:00:04"]}`
	if got := testHost(t).report(ranges).text(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got := testHost(t).report(ranges[2:]).text(); got != "" {
		t.Errorf("the report for a routed range is %s", got)
	}
}
