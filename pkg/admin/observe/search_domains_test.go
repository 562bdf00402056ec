package observe

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
)

func TestWildcardSearchDomainIsFound(t *testing.T) {
	t.Parallel()
	lookup := func(_ context.Context, _, name string) ([]netip.Addr, error) {
		if strings.HasSuffix(name, ".home.test.") {
			return []netip.Addr{netip.MustParseAddr("192.0.2.99")}, nil
		}
		return nil, errors.New("no such host")
	}
	for _, harmless := range []string{"", "search . lan", "# search home.test", "search home.test\nsearch lan"} {
		if w := findWildcard(t.Context(), harmless, lookup); w.Domain != "" {
			t.Errorf("%q: got %v", harmless, w)
		}
	}
	want := Wildcard{Domain: "home.test", Address: "192.0.2.99"}
	if got := findWildcard(t.Context(), "search lan home.test.\n", lookup); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
