package tunnel

import (
	"net/netip"
	"testing"
)

func TestAgentHasOnlyItsOwnAddresses(t *testing.T) {
	t.Parallel()
	own, other := netip.MustParseAddr("127.0.0.77"), netip.MustParseAddr("127.0.0.78")
	c := newCluster(t, func(a netip.Addr) bool { return a == own })
	if !c.hub.HasAddress(t.Context(), "example.com", own) {
		t.Error("the agent lacks its own address")
	}
	if c.hub.HasAddress(t.Context(), "example.com", other) || c.hub.HasAddress(t.Context(), "unknown", own) {
		t.Error("an address of another agent responds")
	}
}
