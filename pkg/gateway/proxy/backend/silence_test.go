package backend

import (
	"context"
	"errors"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestOnlyFailedNodesAreSilent(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		info unix.TCPInfo
		want bool
	}{
		"an idle connection":            {unix.TCPInfo{Last_ack_recv: 40000, Last_data_sent: 40000}, false},
		"a new request":                 {unix.TCPInfo{Unacked: 1, Last_ack_recv: 40000}, false},
		"a backend that drops data":     {unix.TCPInfo{Retransmits: 5, Last_ack_recv: 6000, Last_data_sent: 6000}, false},
		"a node that confirms no data":  {unix.TCPInfo{Retransmits: 3, Last_ack_recv: 2500, Last_data_sent: 900}, true},
		"a node that confirms no probe": {unix.TCPInfo{Probes: 1}, true},
	} {
		if got := unanswered(&c.info); got != c.want {
			t.Errorf("%s is silent: %t", name, got)
		}
	}
}

// By tcp(7), TCP_USER_TIMEOUT also ends a connection whose receiver is alive and has a full window.
func TestBackendThatDoesNotReadIsNotSilent(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(nil) // accepts connections, and reads nothing
	defer server.Close()
	c, err := dial(context.WithValue(t.Context(), connectTimeoutKey{}, time.Minute), "tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	tcp := c.(*net.TCPConn)
	go func() { _, _ = c.Write(make([]byte, 32<<20)) }() // ends with Close
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if info, open := stateOf(tcp); !open || info.Backoff == 0 || unanswered(info) {
			return errors.New("the kernel has no answer to a probe of the full window")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	raw, _ := tcp.SyscallConn()
	_ = raw.Control(func(fd uintptr) {
		if limit, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT); limit != 0 || err != nil {
			t.Errorf("the kernel closes the connection after %d ms: %v", limit, err)
		}
	})
}
