package floating

import (
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/mdlayher/ndp"
	"golang.org/x/net/ipv6"
	"k8s.io/apimachinery/pkg/util/sets"
)

// ndpSocket probes with neighbor solicitations and announces with neighbor advertisements, as in
// RFC 4861. An offer is a solicitation to all nodes, and a vouch one with the holder's address as a
// further option. The socket has a link-local address, so it receives nothing from other networks.
type ndpSocket struct {
	*ndp.Conn
	mac      net.HardwareAddr
	followed sets.Set[netip.Addr]
}

func listenNDP(i *net.Interface) (socket, error) {
	conn, _, err := ndp.Listen(i, ndp.LinkLocal)
	if err != nil {
		return nil, fmt.Errorf("listen for NDP on %s: %w", i.Name, err)
	}
	var filter ipv6.ICMPFilter
	filter.SetAll(true)
	filter.Accept(ipv6.ICMPTypeNeighborSolicitation)
	filter.Accept(ipv6.ICMPTypeNeighborAdvertisement)
	if err := errors.Join(conn.SetICMPFilter(&filter), conn.SetControlMessage(ipv6.FlagDst, true)); err != nil {
		return nil, errors.Join(fmt.Errorf("listen for NDP on %s: %w", i.Name, err), conn.Close())
	}
	return ndpSocket{conn, i.HardwareAddr, sets.New[netip.Addr]()}, nil
}

func (s ndpSocket) send(k kind, ip netip.Addr) (err error) {
	to := netip.IPv6LinkLocalAllNodes()
	switch k {
	case announcement:
		own := &ndp.LinkLayerAddress{Direction: ndp.Target, Addr: s.mac}
		return s.WriteTo(&ndp.NeighborAdvertisement{Override: true, TargetAddress: ip, Options: []ndp.Option{own}}, nil, to)
	case probe:
		if to, err = ndp.SolicitedNodeMulticast(ip); err != nil {
			return err
		}
	}
	own := &ndp.LinkLayerAddress{Direction: ndp.Source, Addr: s.mac}
	return s.WriteTo(&ndp.NeighborSolicitation{TargetAddress: ip, Options: []ndp.Option{own}}, nil, to)
}

func (s ndpSocket) vouch(ip netip.Addr, holder net.HardwareAddr) error {
	to, err := ndp.SolicitedNodeMulticast(ip)
	if err != nil {
		return err
	}
	options := []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: holder}, &ndp.LinkLayerAddress{Direction: ndp.Source, Addr: s.mac}}
	return s.WriteTo(&ndp.NeighborSolicitation{TargetAddress: ip, Options: options}, nil, to)
}

func (s ndpSocket) ask(neighbor, _ netip.Addr) error { return s.send(probe, neighbor) }

func (s ndpSocket) follow(ip netip.Addr) error {
	group, err := ndp.SolicitedNodeMulticast(ip)
	if err != nil || s.followed.Has(group) {
		return err
	}
	s.followed.Insert(group)
	return s.JoinGroup(group)
}

func (s ndpSocket) receive(got func(packet)) error {
	buffer := make([]byte, 1280)
	for {
		n, control, _, err := s.ReadRaw(buffer)
		if err != nil {
			return err
		}
		if p, ok := parseNDP(buffer[:n], control != nil && control.Dst.Equal(net.IPv6linklocalallnodes)); ok {
			got(p)
		}
	}
}

func parseNDP(data []byte, toAll bool) (packet, bool) {
	parsed, _ := ndp.ParseMessage(data) // an invalid message has none of these types
	switch m := parsed.(type) {
	case *ndp.NeighborAdvertisement:
		p := packet{kind: announcement, ip: m.TargetAddress, sender: linkAddress(m.Options, ndp.Target)}
		return p, p.sender != ""
	case *ndp.NeighborSolicitation:
		p := packet{kind: probe, ip: m.TargetAddress, sender: linkAddress(m.Options, ndp.Source), holder: linkAddress(m.Options, ndp.Target)}
		if toAll {
			p.kind = offer
		} else if p.holder != "" {
			p.kind = vouch
		}
		return p, p.sender != ""
	}
	return packet{}, false
}

// linkAddress returns the MAC address in an option, or "".
func linkAddress(options []ndp.Option, direction ndp.Direction) string {
	for _, o := range options {
		if address, is := o.(*ndp.LinkLayerAddress); is && address.Direction == direction {
			return address.Addr.String()
		}
	}
	return ""
}
