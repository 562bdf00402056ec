package alerts

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func machineWith(problems ...health.Problem) Machine {
	return Machine{Snapshot: func() supervisor.Snapshot { return supervisor.Snapshot{Problems: problems} }}
}

func TestTrialSaysWhyTheURLWasRejected(t *testing.T) {
	t.Parallel()
	const reason = "alerts.webhook: want http:// or https://"
	s := &Sender{Enabled: toggle.New(false), Machine: machineWith(health.Problem{Code: health.ConfigInvalid, Cause: reason})}
	if got := s.try(t.Context()).Errors; len(got) != 1 || !strings.Contains(got[0], reason) {
		t.Errorf("got %q", got)
	}
}
