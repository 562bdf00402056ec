package registry_test

import (
	"errors"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

func TestServerBecomesAnAgentOnlyAfterItHasLeft(t *testing.T) {
	t.Parallel()
	s, ctx := store(t), t.Context()
	for _, r := range []registry.Request{server("running", "192.0.2.1"), server("kept", "192.0.2.2"), server("evicted", "192.0.2.3")} {
		if err := registry.Register(ctx, s, r, start); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(registry.Demote(ctx, s, "kept"), registry.Evict(ctx, s, "evicted", start)); err != nil {
		t.Fatal(err)
	}
	another := func(r *registry.Request) { r.Key = "another" }
	certificate := func(r *registry.Request) { r.Proof = registry.OwnCertificate }
	for _, c := range []struct {
		name           string
		want           registry.Request
		rejected, wait bool
	}{
		{"a server with a token", agent("running", "192.0.2.1"), true, true},
		{"a server with its certificate", with(agent("running", "192.0.2.1"), certificate), true, true},
		{"another machine for one that keeps its Node", with(agent("kept", "192.0.2.2"), another), true, false},
		{"that one with the address of a load balancer", with(agent("kept", "192.0.2.100"), certificate), true, false},
		{"that one with its certificate", with(agent("kept", "192.0.2.2"), certificate), false, false},
		{"that one again", with(agent("kept", "192.0.2.2"), certificate), false, false},
		{"another machine for an evicted one", with(agent("evicted", "192.0.2.3"), another), true, false},
		{"the evicted one with its certificate", with(agent("evicted", "192.0.2.3"), certificate), true, false},
		{"the evicted one with a token", agent("evicted", "192.0.2.3"), false, false},
	} {
		err := registry.Register(ctx, s, c.want, start)
		var rejected *registry.RejectedError
		if got := errors.As(err, &rejected); got != c.rejected || (err != nil) != c.rejected || got && rejected.Temporary != c.wait {
			t.Errorf("%s: got %v, want rejected %t, wait %t", c.name, err, c.rejected, c.wait)
		}
	}
}
