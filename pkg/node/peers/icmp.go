package peers

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"os"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// fullHops is the hop limit of requests. Only a machine on the same link can deliver a packet with it,
// and no pod, although that can have the address of its node as the source.
const fullHops = 255

// family has the numbers of ICMP for one IP family.
type family struct {
	domain, protocol         int
	request, reply, failure  uint8
	prohibited               uint8 // the code of a failure with which a NetworkPolicy rejects
	level, hops, receiveHops int   // socket options
}

var (
	family4 = family{
		domain: unix.AF_INET, protocol: unix.IPPROTO_ICMP, prohibited: 13,
		request: uint8(ipv4.ICMPTypeEcho), reply: uint8(ipv4.ICMPTypeEchoReply), failure: uint8(ipv4.ICMPTypeDestinationUnreachable),
		level: unix.IPPROTO_IP, hops: unix.IP_TTL, receiveHops: unix.IP_RECVTTL,
	}
	family6 = family{
		domain: unix.AF_INET6, protocol: unix.IPPROTO_ICMPV6, prohibited: 1,
		request: uint8(ipv6.ICMPTypeEchoRequest), reply: uint8(ipv6.ICMPTypeEchoReply), failure: uint8(ipv6.ICMPTypeDestinationUnreachable),
		level: unix.IPPROTO_IPV6, hops: unix.IPV6_UNICAST_HOPS, receiveHops: unix.IPV6_RECVHOPLIMIT,
	}
)

// icmpSocket is a raw socket that does not block. Its packets wait in the kernel until the next round, so
// they wake nothing, and a process that gets no CPU misses none.
type icmpSocket struct {
	family
	fd int
}

// packet is an ICMP packet with a message.
type packet struct {
	message
	from       netip.Addr
	kind, code uint8
	direct     bool // it has passed no router, and not left a pod
}

// open returns a socket that receives only some types of packets.
func (f family) open(kinds ...uint8) (icmpSocket, error) {
	fd, err := unix.Socket(f.domain, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, f.protocol)
	if err != nil {
		return icmpSocket{}, fmt.Errorf("open ICMP socket: %w", err)
	}
	s := icmpSocket{f, fd}
	err = errors.Join(s.receiveOnly(kinds), unix.SetsockoptInt(fd, f.level, f.hops, fullHops), unix.SetsockoptInt(fd, f.level, f.receiveHops, 1))
	if err != nil {
		s.close()
		return icmpSocket{}, fmt.Errorf("set options of ICMP socket: %w", err)
	}
	return s, nil
}

// receiveOnly sets a filter, in which each bit blocks a type of message.
func (s icmpSocket) receiveOnly(kinds []uint8) error {
	var filter unix.ICMPv6Filter
	for i := range filter.Data {
		filter.Data[i] = ^uint32(0)
	}
	for _, kind := range kinds {
		filter.Data[kind/32] &^= 1 << (kind % 32)
	}
	if s.domain == unix.AF_INET {
		return unix.SetsockoptInt(s.fd, unix.SOL_RAW, unix.ICMP_FILTER, int(int32(filter.Data[0])))
	}
	return unix.SetsockoptICMPv6Filter(s.fd, unix.SOL_ICMPV6, unix.ICMPV6_FILTER, &filter)
}

func (s icmpSocket) close() { _ = unix.Close(s.fd) }

// send sends an echo request to the target of a message. An error is like a lost packet.
func (s icmpSocket) send(m message) {
	request := icmp.Message{Type: ipv6.ICMPTypeEchoRequest, Body: &icmp.Echo{ID: os.Getpid(), Data: m.encode()}}
	var to unix.Sockaddr = &unix.SockaddrInet6{Addr: m.target.As16()}
	if m.target.Is4() {
		request.Type = ipv4.ICMPTypeEcho
		to = &unix.SockaddrInet4{Addr: m.target.As4()}
	}
	if data, err := request.Marshal(nil); err == nil {
		_ = unix.Sendto(s.fd, data, 0, to)
	}
}

// received yields the packets that have arrived since the last call.
func (s icmpSocket) received() iter.Seq[packet] {
	return func(yield func(packet) bool) {
		var data [256]byte
		var control [64]byte
		for range maxAnswers {
			n, controlSize, _, from, err := unix.Recvmsg(s.fd, data[:], control[:], 0)
			if err != nil {
				return
			}
			if p, found := parsePacket(data[:n], control[:controlSize], from); found && !yield(p) {
				return
			}
		}
	}
}

func parsePacket(data, control []byte, from unix.Sockaddr) (p packet, found bool) {
	switch from := from.(type) {
	case *unix.SockaddrInet4:
		p.from = netip.AddrFrom4(from.Addr)
		data = data[4*int(data[0]&0xf):] // the kernel has checked this header
	case *unix.SockaddrInet6:
		p.from = netip.AddrFrom16(from.Addr)
	}
	if p.message, found = decode(data); !found {
		return packet{}, false
	}
	p.kind = data[0]
	p.code = data[1]
	options, _ := unix.ParseSocketControlMessage(control) // the hop limit is the only one
	p.direct = len(options) == 1 && len(options[0].Data) == 4 && binary.NativeEndian.Uint32(options[0].Data) == fullHops
	return p, true
}
