package alerts

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

func TestAlertOfRecreatedClaimStaysWhileNodeIsSilent(t *testing.T) {
	t.Parallel()
	for silence, ends := range map[string]bool{"timeout": false, "": true} {
		v := newView(observed(observe.Evidence{}, leaderWith(), observe.Machine{Name: "agent", Err: silence}), nil)
		if got := v.covers(alert{Code: health.VolumeRecreated, Source: fromLeader}); got != ends {
			t.Errorf("the agent has the error %q, and the alert can end: %t", silence, got)
		}
	}
}
