package documents

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// The users of one Secret apply to each path of an Ingress.
func TestRepeatedTextsNeedNoMemory(t *testing.T) {
	t.Parallel()
	users := &routing.BasicAuth{Htpasswd: strings.Repeat("x", maxDocument/4)}
	var set Set
	if err := set.AddRoute(routing.Route{Rules: []routing.Rule{{BasicAuth: users}, {BasicAuth: users}}}); err != nil {
		t.Error(err)
	}
	rules := make([]routing.Rule, 1_000_000)
	for i := range rules {
		rules[i].BasicAuth = users
	}
	if err := set.AddRoute(routing.Route{Rules: rules}); err == nil {
		t.Error("a route of 256 GB is accepted")
	}
}
