package doctor

import (
	"slices"
	"testing"
)

func TestOwnPortsAreNoProblemDuringARestart(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]bool{"active": false, "failed": true} {
		e := healthy()
		e.Status, e.Unit.Active, e.Host = nil, state, []Finding{problem("ports", "port 10250 is in use", "")}
		if got := slices.ContainsFunc(withEffects(Diagnose(e)), func(f Finding) bool { return f.Subject == "ports" }); got != want {
			t.Errorf("unit is %s: reports the port %v, want %v", state, got, want)
		}
	}
}
