//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// When all machines are shut down, the last server has no quorum.
func TestStopWithoutQuorumIsClean(t *testing.T) {
	scenario.NeedHosts(t, 2)
	first := scenario.OwnServer(t, scenario.SpecNamed("stop-1"), "")
	first.MustStartKelp(t)
	second := scenario.OwnServer(t, scenario.SpecNamed("stop-2"), scenario.ServerConfig(first, first.ServerToken(t)))
	second.MustStartKelp(t)
	second.MustShell(t, "kelp status --wait")
	for _, s := range []*scenario.Server{first, second} {
		s.MustStopKelp(t)
		if result := s.MustShell(t, "systemctl show --value --property=Result kelp"); result != "success" {
			t.Errorf("the result of the unit on %s is %s", s.Name, result)
		}
	}
}
