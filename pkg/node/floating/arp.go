package floating

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"

	"github.com/mdlayher/arp"
	rawsocket "github.com/mdlayher/packet"
	"golang.org/x/sys/unix"
)

var broadcast = &rawsocket.Addr{HardwareAddr: net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}}

// arpSocket sends the probes and announcements of RFC 5227. An offer is a probe with the sender's
// MAC address as its target, a field that other machines ignore. A vouch has that of the holder there.
type arpSocket struct {
	*rawsocket.Conn
	mac net.HardwareAddr
}

func listenARP(i *net.Interface) (socket, error) {
	conn, err := rawsocket.Listen(i, rawsocket.Datagram, unix.ETH_P_ARP, nil)
	if err != nil {
		return nil, fmt.Errorf("listen for ARP on %s: %w", i.Name, err)
	}
	return arpSocket{conn, i.HardwareAddr}, nil
}

func (s arpSocket) send(k kind, ip netip.Addr) error {
	sender, target := netip.IPv4Unspecified(), make(net.HardwareAddr, len(s.mac))
	switch k {
	case announcement:
		sender = ip
	case offer:
		target = s.mac
	}
	return s.request(sender, target, ip)
}

func (s arpSocket) vouch(ip netip.Addr, holder net.HardwareAddr) error {
	return s.request(netip.IPv4Unspecified(), holder, ip)
}

// ask sends no probe, which a neighbor that is starting would take for a conflict.
func (s arpSocket) ask(neighbor, own netip.Addr) error {
	return s.request(own, make(net.HardwareAddr, len(s.mac)), neighbor)
}

func (arpSocket) follow(netip.Addr) error { return nil }

func (s arpSocket) request(sender netip.Addr, target net.HardwareAddr, ip netip.Addr) error {
	p, err := arp.NewPacket(arp.OperationRequest, s.mac, sender, target, ip)
	if err != nil {
		return err
	}
	data, err := p.MarshalBinary()
	if err == nil {
		_, err = s.WriteTo(data, broadcast)
	}
	return err
}

func (s arpSocket) receive(got func(packet)) error {
	buffer := make([]byte, 128)
	for {
		n, _, err := s.ReadFrom(buffer)
		if err != nil {
			return err
		}
		if p, ok := parseARP(buffer[:n]); ok {
			got(p)
		}
	}
}

func parseARP(data []byte) (packet, bool) {
	var p arp.Packet
	if p.UnmarshalBinary(data) != nil || p.HardwareAddrLength != 6 || !p.SenderIP.Is4() {
		return packet{}, false
	}
	parsed := packet{kind: probe, ip: p.TargetIP, sender: p.SenderHardwareAddr.String()}
	target := p.TargetHardwareAddr
	switch {
	case !p.SenderIP.IsUnspecified():
		parsed.kind = announcement
		parsed.ip = p.SenderIP
	case p.Operation != arp.OperationRequest:
	case bytes.Equal(target, p.SenderHardwareAddr):
		parsed.kind = offer
	case !bytes.Equal(target, make([]byte, len(target))) && !bytes.Equal(target, broadcast.HardwareAddr):
		parsed.kind = vouch
		parsed.holder = target.String()
	}
	return parsed, true
}
