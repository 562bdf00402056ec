package doctor

import (
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestOwnPortsAreNoProblemDuringARestart(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]bool{"active": false, "failed": true} {
		e := healthy()
		e.Status = nil
		e.Unit.Active = state
		e.Host = []issue.Issue{issue.NewProblem("ports", "port 10250 is in use", "")}
		if got := slices.ContainsFunc(withEffects(Diagnose(e)), func(f issue.Issue) bool { return f.Subject == "ports" }); got != want {
			t.Errorf("unit is %s: reports the port %v, want %v", state, got, want)
		}
	}
}

func TestRestartServerFromAnAgent(t *testing.T) {
	t.Parallel()
	for want, e := range map[string]observe.Evidence{
		"systemctl restart kelp":              {Server: true, Unit: observe.Unit{Name: "kelp"}},
		"on a server: systemctl restart kelp": {Unit: observe.Unit{Name: "kelp-agent"}},
	} {
		if got := suggest.RestartServer(e); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
