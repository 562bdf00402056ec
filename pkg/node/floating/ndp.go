package floating

import (
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/mdlayher/ndp"
	"golang.org/x/net/ipv6"
)

// ndpSocket probes with neighbor solicitations and announces with neighbor advertisements, as in
// RFC 4861. An offer is a solicitation to all nodes. The socket has a link-local address, so it
// receives nothing from other networks.
type ndpSocket struct {
	*ndp.Conn
	mac net.HardwareAddr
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
	return ndpSocket{conn, i.HardwareAddr}, nil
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

func (s ndpSocket) receive(got func(netip.Addr, claim)) error {
	buffer := make([]byte, 1280)
	for {
		n, control, _, err := s.ReadRaw(buffer)
		if err != nil {
			return err
		}
		if ip, c, ok := parseNDP(buffer[:n], control != nil && control.Dst.Equal(net.IPv6linklocalallnodes)); ok {
			got(ip, c)
		}
	}
}

// parseNDP returns the address that the sender of a message has. Probes claim none.
func parseNDP(data []byte, toAll bool) (ip netip.Addr, c claim, ok bool) {
	parsed, _ := ndp.ParseMessage(data) // an invalid message has none of these types
	var options []ndp.Option
	switch m := parsed.(type) {
	case *ndp.NeighborAdvertisement:
		ip, options = m.TargetAddress, m.Options
	case *ndp.NeighborSolicitation:
		if toAll {
			ip, options, c.offer = m.TargetAddress, m.Options, true
		}
	}
	for _, o := range options {
		if address, is := o.(*ndp.LinkLayerAddress); is {
			c.from = address.Addr.String()
		}
	}
	return ip, c, c.from != ""
}
