package peers

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/sets"
)

const (
	// connectTimeout is how long a TCP probe waits.
	connectTimeout = 2 * time.Second
	// maxAnswers limits the answers of each protocol that a round reads.
	maxAnswers = 256
)

// sockets sends probes in one IP family. Echo replies wait in the kernel until the next round, so they
// wake nothing, and a process that gets no CPU misses none.
type sockets struct {
	fd             int
	request, token []byte // replies end with the token
	connecting     sync.WaitGroup
	connected      chan netip.Addr
}

func openSockets(is6 bool) (*sockets, error) {
	s := &sockets{token: []byte(rand.Text()), connected: make(chan netip.Addr, maxAnswers)}
	family, kind := unix.AF_INET, icmp.Type(ipv4.ICMPTypeEcho)
	if is6 {
		family, kind = unix.AF_INET6, ipv6.ICMPTypeEchoRequest
	}
	var err error
	message := icmp.Message{Type: kind, Body: &icmp.Echo{ID: os.Getpid(), Data: s.token}}
	if s.request, err = message.Marshal(nil); err != nil {
		return nil, fmt.Errorf("encode echo request: %w", err)
	}
	if s.fd, err = unix.Socket(family, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, kind.Protocol()); err != nil {
		return nil, fmt.Errorf("open ICMP socket: %w", err)
	}
	if err := receiveOnlyReplies(s.fd, is6); err != nil {
		s.close()
		return nil, fmt.Errorf("set filter of ICMP socket: %w", err)
	}
	return s, nil
}

// receiveOnlyReplies sets a filter, in which each bit blocks a type of message.
func receiveOnlyReplies(fd int, is6 bool) error {
	if !is6 {
		return unix.SetsockoptInt(fd, unix.SOL_RAW, unix.ICMP_FILTER, ^(1 << ipv4.ICMPTypeEchoReply))
	}
	var filter unix.ICMPv6Filter
	for i := range filter.Data {
		filter.Data[i] = ^uint32(0)
	}
	filter.Data[ipv6.ICMPTypeEchoReply/32] &^= 1 << (ipv6.ICMPTypeEchoReply % 32)
	return unix.SetsockoptICMPv6Filter(fd, unix.SOL_ICMPV6, unix.ICMPV6_FILTER, &filter)
}

func (s *sockets) close() {
	s.connecting.Wait()
	_ = unix.Close(s.fd)
}

// send sends a probe without waiting for its answer.
func (s *sockets) send(ctx context.Context, p probe) {
	a := p.address.Addr()
	var to unix.Sockaddr = &unix.SockaddrInet6{Addr: a.As16()}
	if a.Is4() {
		to = &unix.SockaddrInet4{Addr: a.As4()}
	}
	_ = unix.Sendto(s.fd, s.request, 0, to) // an error is like a lost packet
	if p.tcp {
		s.connect(ctx, p.address, a)
	}
}

// connect sends a TCP probe to a target, whose answer counts as that of a node.
func (s *sockets) connect(ctx context.Context, target netip.AddrPort, node netip.Addr) {
	s.connecting.Go(func() {
		if answersTCP(ctx, target) {
			select {
			case s.connected <- node:
			case <-ctx.Done():
			}
		}
	})
}

// answers returns the addresses that have answered since the last call.
func (s *sockets) answers() sets.Set[netip.Addr] {
	answered := sets.New[netip.Addr]()
	for range len(s.connected) {
		answered.Insert(<-s.connected)
	}
	var packet [128]byte
	for range maxAnswers {
		n, from, err := unix.Recvfrom(s.fd, packet[:], 0)
		if err != nil {
			break
		}
		if !bytes.HasSuffix(packet[:n], s.token) {
			continue
		}
		switch from := from.(type) {
		case *unix.SockaddrInet4:
			answered.Insert(netip.AddrFrom4(from.Addr))
		case *unix.SockaddrInet6:
			answered.Insert(netip.AddrFrom16(from.Addr))
		}
	}
	return answered
}

// answersTCP reports whether a connection is accepted or refused.
func answersTCP(ctx context.Context, address netip.AddrPort) bool {
	err := Connect(ctx, address)
	return err == nil || errors.Is(err, unix.ECONNREFUSED)
}

// Connect returns nil if a port accepts a connection within 2 seconds. It sends a reset in place of the
// last packet of the handshake, because servers log each connection that ends without a request.
func Connect(ctx context.Context, address netip.AddrPort) error {
	dialer := net.Dialer{Timeout: connectTimeout, KeepAlive: -1, Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { // the probe also works without these options
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0)
			_ = unix.SetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		})
	}}
	c, err := dialer.DialContext(ctx, "tcp", address.String())
	if err != nil {
		return err
	}
	return c.Close()
}
