package doctor

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
)

func TestWildcardSearchDomainIsNamed(t *testing.T) {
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
	found := func(e *Evidence) { e.DNS.Wildcard = findWildcard(t.Context(), "search lan home.test.\n", lookup) }
	fault{found, Warning, []string{"192.0.2.99", "search domain home.test "}}.check(t, "wildcard")
}
