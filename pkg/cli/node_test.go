package cli

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

func TestEvictPrintsNextSteps(t *testing.T) {
	t.Parallel()
	const secrets, rotateCA = "Change the Secrets", "  kelp certificate rotate-ca\n  kelp certificate rotate-ca --distrust-old"
	for name, c := range map[string]struct {
		machine registry.Machine
		want    []string
	}{
		"with the agents' token":  {registry.Machine{Role: registry.Agent, Token: "agent"}, []string{"kelp token rotate --role=agent", secrets}},
		"with a token of its own": {registry.Machine{Role: registry.Agent, Token: "k3qf"}, []string{"kelp token delete k3qf", secrets}},
		"a server":                {registry.Machine{Role: registry.Server, Token: "server"}, []string{rotateCA, "kelp token rotate --role=server"}},
		"the first server":        {registry.Machine{Role: registry.Server}, []string{rotateCA, "kelp token rotate --role=server", "kelp secrets-encrypt rotate", "change all Secrets"}},
	} {
		got := evicted(c.machine)
		for _, want := range c.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %q lacks %q", name, got, want)
			}
		}
		if c.machine.Role == registry.Agent && strings.Contains(got, rotateCA) {
			t.Errorf("%s: an agent has no CA keys, but the output is %q", name, got)
		}
	}
}
