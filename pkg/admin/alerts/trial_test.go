package alerts

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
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

func TestTrialUsesTheURLThatWasJustSaved(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	s := &Sender{Enabled: toggle.New(false), Machine: machineWith()}
	refresh := func(context.Context) error {
		s.Configure(config.Alerts{Heartbeat: receiver.URL})
		return nil
	}
	response := httptest.NewRecorder()
	s.WithTrial(http.NotFoundHandler(), refresh).ServeHTTP(response, httptest.NewRequest(http.MethodPost, trialPath, nil))
	if !strings.Contains(response.Body.String(), "accepted a heartbeat") {
		t.Errorf("got %s", response.Body)
	}
}
