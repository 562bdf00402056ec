package observe

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
)

// Response codes of RFC 1035.
const noError, serverFailure, nameError = 0, 2, 3

// resolverWith returns a resolver whose server responds with this code and without records.
func resolverWith(t *testing.T, code byte) *net.Resolver {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() { conn.Close(); serving.Wait() })
	serving.Go(func() {
		for message := make([]byte, 1500); ; {
			n, peer, err := conn.ReadFrom(message)
			if err != nil {
				return
			}
			message[2], message[3] = 0x81, 0x80|code // a response, with recursion
			_, _ = conn.WriteTo(message[:n], peer)   // the resolver reports a lost response
		}
	})
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "udp", conn.LocalAddr().String())
	}}
}

func TestOutsideNamesFailOnlyInPods(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		host, cluster byte
		want          string
	}{
		{noError, noError, ""},
		{nameError, nameError, ""},
		{serverFailure, serverFailure, ""},
		{noError, serverFailure, "server misbehaving"},
	} {
		if got := compareOutsideDNS(t.Context(), resolverWith(t, c.host), resolverWith(t, c.cluster)); got != c.want {
			t.Errorf("codes %d and %d: got %q, want %q", c.host, c.cluster, got, c.want)
		}
	}
}

func TestDNSServerThatRespondsWithAnErrorIsNotSilent(t *testing.T) {
	t.Parallel()
	conn, err := resolverWith(t, serverFailure).Dial(t.Context(), "", "")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	failing, dead := conn.RemoteAddr().String(), conn.LocalAddr().String() // a connected socket refuses others
	if !allSilent(t.Context(), []string{dead}) || allSilent(t.Context(), []string{dead, failing}) || allSilent(t.Context(), nil) {
		t.Error("want silence only if all servers are dead")
	}
	own := []net.Addr{&net.IPNet{IP: net.IP{192, 0, 2, 1}, Mask: net.CIDRMask(24, 32)}}
	if got := upstreamsOf("search a\nnameserver 192.0.2.1\nnameserver 192.0.2.10\n", own); !slices.Equal(got, []string{"192.0.2.10:53"}) {
		t.Errorf("got the servers %v", got)
	}
}
