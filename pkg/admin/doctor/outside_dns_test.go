package doctor

import (
	"context"
	"net"
	"strings"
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
	found := checkDNS(Evidence{DNS: DNS{Server: "10.43.0.10", OutsideErr: "server misbehaving"}})
	if len(found) != 1 || !strings.Contains(found[0].Text, "but pods do not") {
		t.Errorf("the findings are %+v", found)
	}
}
