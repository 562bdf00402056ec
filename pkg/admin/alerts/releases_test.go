package alerts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

func TestOpenAlertOfEveryReleaseContinues(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(5) {
		t.Run(fmt.Sprint(format), func(t *testing.T) { checkOldAlertEnds(t, readOldAlert(t, format)) })
	}
}

// readOldAlert returns the open alert of a release, which must have all its fields.
func readOldAlert(t *testing.T, format int) alert {
	t.Helper()
	cfg := formatstest.Unpack(t, format, formatstest.Server)
	var stored ledger
	var err error
	formatstest.WithDocuments(t, cfg, func(documents *state.Store) {
		stored, err = state.Get[ledger](t.Context(), documents, document)
	})
	if err != nil {
		t.Fatal(err)
	}
	want := alert{
		Code: issue.JobFailed, Object: "Job/default/" + formatstest.FailedJob, Severity: health.Warning,
		Cause: "Job default/" + formatstest.FailedJob + " has failed: BackoffLimitExceeded", Causes: 1,
		Remedy: "kelp doctor", Source: fromSurvey, Server: fmt.Sprint("first", format),
		// If this version gave the stored webhook another ID, it would send the alert again.
		Told: newReceiver(settings.Alerts(cfg)).id(),
	}
	if format >= 8 {
		want.Subject = subject{Key: record.Key{Kind: "workload", Name: want.Object}, Type: period.EventVerdict, State: period.Failing}
	}
	got := stored[want.key()]
	want.Started = got.Started
	want.Version = got.Version
	if got != want || got.Started.IsZero() || got.Version == 0 {
		t.Fatalf("the ledger is %+v, want %+v with a start and a version", stored, want)
	}
	return got
}

// checkOldAlertEnds checks that an alert causes no message while its problem lasts, and one afterwards.
func checkOldAlertEnds(t *testing.T, old alert) {
	s := newStory(t, config.AlertText)
	old.Told = s.to.id() // the webhook of the fixture no longer exists
	s.ledger[old.key()] = old
	well := observation{self: old.Server, survey: survey{Checked: []health.Code{old.Code}}}
	failing := well
	failing.survey.Alerts = raised("", []health.Problem{{Code: old.Code, Object: old.Object, Severity: old.Severity, Cause: old.Cause}})
	for range 3 {
		s.minute(failing)
	}
	if len(s.received) > 0 {
		t.Fatalf("while the problem lasts, the webhook gets %q", <-s.received)
	}
	for range 3 {
		s.minute(well)
	}
	if len(s.received) != 1 {
		t.Fatalf("after the problem, the webhook gets %d messages, want 1", len(s.received))
	}
	got := <-s.received
	if !strings.Contains(got, fmt.Sprint("RESOLVED ", old.Code, " ", old.Object)) || !strings.Contains(got, old.Cause) {
		t.Errorf("after the problem, the webhook gets %q", got)
	}
}
