package proxy

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/sets"
)

// prompt makes the clients of connections send a packet now. One that waits for a response sends none,
// and one that repeats a request waits up to two minutes in between.
//
// Each gets a SYN-ACK in the name of the Service, to which an open connection responds with an ACK
// (RFC 5961, section 4). Connection tracking ignores a SYN-ACK without a SYN.
func prompt(ctx context.Context, connections sets.Set[connection]) error {
	bySource := map[netip.Addr][]connection{}
	for c := range connections {
		bySource[c.service.Addr()] = append(bySource[c.service.Addr()], c)
	}
	var failed error
	for source, list := range bySource {
		failed = errors.Join(failed, promptFrom(ctx, source, list))
	}
	return failed
}

func promptFrom(ctx context.Context, source netip.Addr, list []connection) error {
	network := "ip4:tcp"
	level := unix.SOL_IP
	transparent := unix.IP_TRANSPARENT
	if source.Is6() {
		network = "ip6:tcp"
		level = unix.SOL_IPV6
		transparent = unix.IPV6_TRANSPARENT
	}
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var err error
		closed := c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, transparent, 1) })
		return errors.Join(closed, err)
	}}
	socket, err := config.ListenPacket(ctx, network, source.String())
	if err != nil {
		return fmt.Errorf("open socket to end connections: %w", err)
	}
	defer socket.Close()
	for _, c := range list {
		_, _ = socket.WriteTo(synAck(c), &net.IPAddr{IP: c.client.Addr().AsSlice()}) // the client may be gone, too
	}
	return nil
}

// synAck returns a TCP segment from the Service to the client.
func synAck(c connection) []byte {
	const size, flags = 20, 0x12
	segment := make([]byte, size)
	binary.BigEndian.PutUint16(segment[0:], c.service.Port())
	binary.BigEndian.PutUint16(segment[2:], c.client.Port())
	segment[12] = size / 4 << 4
	segment[13] = flags
	covered := slices.Concat(c.service.Addr().AsSlice(), c.client.Addr().AsSlice(), []byte{0, unix.IPPROTO_TCP, 0, size}, segment)
	var sum uint32
	for word := range slices.Chunk(covered, 2) {
		sum += uint32(binary.BigEndian.Uint16(word))
		sum = sum&0xffff + sum>>16
	}
	binary.BigEndian.PutUint16(segment[16:], ^uint16(sum))
	return segment
}
