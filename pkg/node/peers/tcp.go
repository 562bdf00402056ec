package peers

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// connectTimeout is how long a TCP probe waits.
	connectTimeout = 2 * time.Second
	// nudgeTimeout is how long a program gets to notice the end of a connection.
	nudgeTimeout = 3 * time.Second
)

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

// nudge finds out whether the program at a port runs. Its kernel accepts a connection, but only the
// program closes it after the client has.
func nudge(ctx context.Context, address netip.AddrPort) (_ answerKind, connected bool) {
	dialer := net.Dialer{Timeout: connectTimeout, KeepAlive: -1}
	c, err := dialer.DialTCP(ctx, "tcp", netip.AddrPort{}, address)
	if err != nil {
		return 0, false
	}
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	defer c.Close()
	err = errors.Join(c.SetLinger(0), c.SetDeadline(time.Now().Add(nudgeTimeout)), c.CloseWrite())
	if err == nil {
		_, err = c.Read(make([]byte, 1))
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return programIsMute, true
	}
	return programRuns, true
}
