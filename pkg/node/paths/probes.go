package paths

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

const (
	// attempts tolerate lost packets, and a Service with some dead endpoints.
	attempts     = 5
	attemptPause = 200 * time.Millisecond
	probeTimeout = 1500 * time.Millisecond
	// smallEcho is a size in bytes that each network carries.
	smallEcho = 100
)

var errNoResponse = errors.New("no response")

// attempt starts a probe several times, until one succeeds. Its error has no addresses.
func attempt(ctx context.Context, probe func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var wg sync.WaitGroup
	errs := slices.Repeat([]error{errNoResponse}, attempts)
	for i := 0; i < attempts && ctx.Err() == nil; i++ {
		wg.Go(func() {
			if errs[i] = probe(ctx); errs[i] == nil {
				cancel()
			}
		})
		poll.Pause(ctx, attemptPause)
	}
	wg.Wait()
	if slices.Contains(errs, nil) {
		return nil
	}
	if errno, found := errors.AsType[syscall.Errno](errors.Join(errs...)); found {
		return errno
	}
	return errNoResponse
}

func (p *pod) attempt(ctx context.Context, probe func(context.Context) error) error {
	return attempt(ctx, func(ctx context.Context) error {
		return p.inside(func() error { return probe(ctx) })
	})
}

// request returns a probe that connects with TCP, or sends a DNS query with UDP.
func request(protocol string, to netip.AddrPort, domain string) func(context.Context) error {
	return func(ctx context.Context) error {
		if protocol == "tcp" {
			return peers.Connect(ctx, to)
		}
		name, nameErr := dnsmessage.NewName("kubernetes.default.svc." + domain + ".")
		query := dnsmessage.Message{Questions: []dnsmessage.Question{{Name: name, Type: dnsmessage.TypeA, Class: dnsmessage.ClassINET}}}
		packet, err := query.Pack()
		if err := errors.Join(nameErr, err); err != nil {
			return err
		}
		return exchange(ctx, "udp", to.String(), packet, func([]byte) bool { return true })
	}
}

// echo returns a probe with an IP packet of a size. The kernel answers it, also while kelp is busy.
func echo(to netip.Addr, size int) func(context.Context) error {
	network, headers, kind, reply := "ip4:1", 28, icmp.Type(ipv4.ICMPTypeEcho), byte(ipv4.ICMPTypeEchoReply)
	if to.Is6() {
		network, headers, kind, reply = "ip6:58", 48, ipv6.ICMPTypeEchoRequest, byte(ipv6.ICMPTypeEchoReply)
	}
	return func(ctx context.Context) error {
		packet, err := (&icmp.Message{Type: kind, Body: &icmp.Echo{ID: size, Data: make([]byte, size-headers)}}).Marshal(nil)
		if err != nil {
			return err
		}
		return exchange(ctx, network, to.String(), packet, func(got []byte) bool { return len(got) == len(packet) && got[0] == reply })
	}
}

// exchange sends a packet, and waits for its reply.
func exchange(ctx context.Context, network, address string, packet []byte, isReply func([]byte) bool) error {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if _, err := c.Write(packet); err != nil {
		return err
	}
	buffer := make([]byte, len(packet)+smallEcho)
	for {
		n, _, err := c.(net.PacketConn).ReadFrom(buffer)
		if err != nil || isReply(buffer[:n]) {
			return err
		}
	}
}

// largestEcho returns the largest size that gets a reply, or 0 if not even a small packet does.
func (p *pod) largestEcho(ctx context.Context, to netip.Addr) int {
	if p.attempt(ctx, echo(to, p.node.MTU)) == nil {
		return p.node.MTU
	}
	began := time.Now()
	if p.attempt(ctx, echo(to, smallEcho)) != nil {
		return 0
	}
	limit := min(2*time.Since(began), attemptPause) + attemptPause
	works, fails := smallEcho, p.node.MTU+1
	for fails-works > 1 {
		size := (works + fails) / 2
		limited, cancel := context.WithTimeout(ctx, limit)
		if p.attempt(limited, echo(to, size)) == nil {
			works = size
		} else {
			fails = size
		}
		cancel()
	}
	return works
}
