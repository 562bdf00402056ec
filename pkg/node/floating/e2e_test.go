//go:build e2e

package floating

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// lab has three candidates for an address and a client, in network namespaces on a bridge.
type lab struct {
	t          *testing.T
	bridge     namespace
	client     *member
	candidates []*member
	address    Address
}

// newLab returns a lab in which no keeper runs yet. Without services, the address is the API's.
func newLab(t *testing.T, ip netip.Addr, services ...string) *lab {
	bridge, members := newBridge(t, "client", "one", "two", "three")
	l := &lab{t, bridge, members[0], members[1:], Address{IP: ip, Services: services, Ports: []Port{{corev1.ProtocolTCP, openPort}}}}
	var eligible []Candidate
	for _, m := range l.candidates {
		eligible = append(eligible, Candidate{m.name, []string{m.mac}})
	}
	l.address.Candidates = Choose(l.address, eligible)
	return l
}

func (l *lab) order(able bool) order {
	return order{Targets: []target{{Address: l.address, Able: able}}}
}

// start starts all keepers, and returns the holder.
func (l *lab) start() *member {
	for _, m := range l.candidates {
		m.send(l.order(true))
	}
	return l.awaitHolder()
}

// awaitHolder waits until the client finds one candidate other than these at the address, and the
// keepers agree.
func (l *lab) awaitHolder(not ...*member) (holder *member) {
	l.t.Helper()
	eventually(l.t, "one machine has the address", func() error {
		macs := l.client.responders(l.address.IP)
		i := slices.IndexFunc(l.candidates, func(m *member) bool { return slices.Equal(macs, []string{m.mac}) && !slices.Contains(not, m) })
		if i < 0 {
			return fmt.Errorf("%v respond", macs)
		}
		holder = l.candidates[i]
		for _, m := range l.candidates {
			if m != holder && !slices.Contains(not, m) && m.has(l.address.IP) {
				return fmt.Errorf("%s has it, too", m.name)
			}
		}
		return nil
	})
	for _, m := range l.candidates {
		if m.process != nil && !slices.Contains(not, m) {
			m.awaitStatus(holder.name)
		}
	}
	return holder
}

// awaitNeighbor waits until the client's kernel has the MAC address of a member, without traffic.
func (l *lab) awaitNeighbor(m *member) {
	l.t.Helper()
	eventually(l.t, "the client has the MAC address of "+m.name, func() error {
		if out := l.client.run("ip neighbor show " + l.address.IP.String()); !strings.Contains(out, m.mac) {
			return errors.New(out)
		}
		return nil
	})
}

func (l *lab) awaitRelease(m *member) {
	l.t.Helper()
	eventually(l.t, m.name+" releases the address", func() error {
		if m.has(l.address.IP) {
			return errors.New("it has it")
		}
		return nil
	})
}

func TestAddressFollowsTheNetwork(t *testing.T) {
	forFamilies(t, func(t *testing.T, ip netip.Addr) {
		l := newLab(t, ip)
		first := l.start()
		eventually(t, "the client connects", func() error { return l.client.connect(ip, openPort) })

		l.bridge.run("ip link set " + first.name + " down")
		second := l.awaitHolder(first)
		l.awaitNeighbor(second)
		l.awaitRelease(first)
		l.bridge.run("ip link set " + first.name + " up")
		if got := l.awaitHolder(); got != second {
			t.Errorf("%s took the address when the cable of %s was back", got.name, first.name)
		}

		l.bridge.run("ip link set " + second.name + " nomaster") // a partition
		l.awaitHolder(second)
		second.awaitStatus(second.name)
		l.bridge.run("ip link set " + second.name + " master br0")
		third := l.awaitHolder()
		l.awaitNeighbor(third)

		third.send(l.order(false))
		fourth := l.awaitHolder(third)
		l.awaitRelease(third)
		fourth.kill() // the address of the API expires
		l.awaitNeighbor(l.awaitHolder(third, fourth))
	})
}

func TestAddressOfAServiceOutlastsRestarts(t *testing.T) {
	forFamilies(t, func(t *testing.T, ip netip.Addr) {
		l := newLab(t, ip, "shop/web")
		holder := l.start()
		for _, stop := range []func(){holder.stop, holder.kill} {
			stop()
			other := l.candidates[slices.IndexFunc(l.candidates, func(m *member) bool { return m != holder })]
			other.kill()
			other.send(l.order(true))
			other.awaitStatus(holder.name) // only its kernel can have responded
			holder.send(l.order(true))
			if got := l.awaitHolder(); got != holder {
				t.Fatalf("the address moved from %s to %s", holder.name, got.name)
			}
		}

		shutdown := l.order(true)
		shutdown.Leaving = true
		holder.send(shutdown)
		holder.stop()
		last := l.awaitHolder(holder)

		for _, m := range l.candidates {
			if m.process != nil {
				m.send(order{}) // the Service is deleted
			}
		}
		l.awaitRelease(last)
		eventually(t, "the rules are deleted", func() error {
			if out := last.run("nft list tables"); out != "" {
				return errors.New(out)
			}
			return nil
		})
	})
}

func TestAddressOfAnotherOwnerIsNotTaken(t *testing.T) {
	forFamilies(t, func(t *testing.T, ip netip.Addr) {
		l := newLab(t, ip, "shop/web")
		change := func(m *member, verb string) {
			m.run(fmt.Sprintf("ip address %s %s/%d dev eth0", verb, ip, ip.BitLen()-8))
		}
		change(l.client, "add")
		for _, m := range l.candidates {
			m.send(l.order(true))
		}
		for _, m := range l.candidates {
			m.awaitStatus(l.client.mac)
		}
		change(l.client, "delete")
		l.awaitHolder()

		// A user assigns it to a node, where all ports stay open.
		owner := l.candidates[slices.IndexFunc(l.candidates, func(m *member) bool { return !m.has(ip) })]
		owner.run("sysctl -qw net.ipv6.conf.all.accept_dad=0")
		change(owner, "add")
		for _, m := range l.candidates {
			m.awaitStatus(owner.name)
		}
		owner.stop()
		l.client.run("ip neighbor flush all")
		eventually(t, "the client connects", func() error { return l.client.connect(ip, otherPort) })
	})
}

func TestAddressExposesNothingElse(t *testing.T) {
	forFamilies(t, func(t *testing.T, ip netip.Addr) {
		l := newLab(t, ip)
		holder, peer := l.start(), l.client.ipv4
		own := netip.MustParseAddr(holder.ipv4)
		if ip.Is6() {
			own, peer = netip.MustParseAddr(holder.ipv6), l.client.ipv6
		}
		holder.run("ip route add default dev eth0; ip -6 route add default dev eth0")
		check := func() error {
			for _, to := range []string{peer, map[bool]string{true: "198.51.100.1", false: "2001:db8:1::1"}[ip.Is4()]} {
				if route := holder.run("ip route get " + to); !strings.Contains(route, "src "+own.String()+" ") {
					return fmt.Errorf("the route is %s", route)
				}
			}
			if l.client.connect(ip, otherPort) == nil {
				return errors.New("another port is open")
			}
			return errors.Join(l.client.connect(ip, openPort), holder.connect(ip, openPort), l.client.connect(own, otherPort))
		}
		eventually(t, "only the port of the API is open", check)

		// Like a host port, this applies to all addresses.
		holder.run(fmt.Sprintf("nft 'flush ruleset; table inet other { chain c { type nat hook prerouting priority -100; tcp dport %d redirect to %d; }; }'", otherPort, openPort))
		holder.run(fmt.Sprintf("printf 'address flush dev eth0 scope global\naddress add %s/24 dev eth0\naddress add %s/64 dev eth0 nodad\nroute replace default dev eth0\n' | ip -batch -",
			holder.ipv4, holder.ipv6))
		for _, m := range l.candidates {
			m.send(l.order(m == holder))
		}
		eventually(t, "address and rules are restored", check)

		l.address.Services = []string{"shop/web"} // kube-proxy has no rule for it
		holder.send(l.order(true))
		eventually(t, "no process gets the connections of a Service", func() error {
			if l.client.connect(ip, openPort) == nil {
				return errors.New("the port is open")
			}
			return nil
		})
		holder.awaitStatus(holder.name)
	})
}
