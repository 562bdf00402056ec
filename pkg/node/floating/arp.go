package floating

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"
)

var broadcast = &packet.Addr{HardwareAddr: net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}}

// arpSocket sends the probes and announcements of RFC 5227. An offer is a probe with the sender's
// MAC address as its target, a field that other machines ignore.
type arpSocket struct {
	*packet.Conn
	mac net.HardwareAddr
}

func listenARP(i *net.Interface) (socket, error) {
	conn, err := packet.Listen(i, packet.Datagram, unix.ETH_P_ARP, nil)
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

func (s arpSocket) receive(got func(netip.Addr, claim)) error {
	buffer := make([]byte, 128)
	for {
		n, _, err := s.ReadFrom(buffer)
		if err != nil {
			return err
		}
		if ip, c, ok := parseARP(buffer[:n]); ok {
			got(ip, c)
		}
	}
}

// parseARP returns the address that the sender of a packet has. Probes claim none.
func parseARP(data []byte) (netip.Addr, claim, bool) {
	var p arp.Packet
	if p.UnmarshalBinary(data) != nil || p.HardwareAddrLength != 6 || !p.SenderIP.Is4() {
		return netip.Addr{}, claim{}, false
	}
	c := claim{from: p.SenderHardwareAddr.String()}
	if !p.SenderIP.IsUnspecified() {
		return p.SenderIP, c, true
	}
	c.offer = p.Operation == arp.OperationRequest && bytes.Equal(p.TargetHardwareAddr, p.SenderHardwareAddr)
	return p.TargetIP, c, c.offer
}
