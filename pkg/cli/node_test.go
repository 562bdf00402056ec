package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

func TestEvictEndsWithTheNextCommand(t *testing.T) {
	t.Parallel()
	const restoreLost = "kelp volume restore --lost"
	agent := registry.Machine{Role: registry.Agent, Token: "agent"}
	for name, c := range map[string]struct {
		eviction   eviction
		want, next string
	}{
		"with the agents' token":  {eviction{machine: agent}, "kelp token rotate --role=agent", "kelp status"},
		"with a token of its own": {eviction{machine: registry.Machine{Role: registry.Agent, Token: "k3qf"}}, "kelp token delete k3qf", "kelp status"},
		"a server":                {eviction{machine: registry.Machine{Role: registry.Server}}, "all keys and Secrets", "kelp status"},
		"with volumes":            {eviction{machine: agent, claims: []string{"shop/data"}}, "shop/data", restoreLost},
		"with unknown volumes":    {eviction{machine: agent, claimsErr: errors.New("timeout")}, "timeout", restoreLost},
	} {
		got := c.eviction.String()
		if !strings.Contains(got, c.want) || !strings.HasSuffix(got, "\nNext: "+c.next+"\n") || strings.Count(got, "\n") > 5 {
			t.Errorf("%s: want a few lines with %q and the command %q:\n%s", name, c.want, c.next, got)
		}
	}
}
