package alerts

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// A server that has sent an alert without a quorum neither repeats nor forgets it.
func TestUnsharedAlertOfEveryReleaseContinues(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(6) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg := formatstest.Unpack(t, format, formatstest.Joined)
			stored := ledger{}
			file := unsharedFile{path: cfg.Paths().UnsharedAlerts}
			file.load(t.Context(), stored)
			checkOldAlertEnds(t, findOpenAlert(t, cfg, stored, alert{Code: issue.NoQuorum, Object: fmt.Sprint("second", format)}))
		})
	}
}

func TestAlertsAboutCopiesOfEveryReleaseStayOpen(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(6) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg := formatstest.Unpack(t, format, formatstest.Restored)
			var stored ledger
			var err error
			formatstest.WithDocuments(t, cfg, func(documents *state.Store) {
				stored, err = state.Get[ledger](t.Context(), documents, document)
			})
			if err != nil {
				t.Fatal(err)
			}
			findOpenAlert(t, cfg, stored, alert{Code: health.VolumeShrank, Object: formatstest.WipedClaim})
			findOpenAlert(t, cfg, stored, alert{Code: health.StandbyDiverged, Object: formatstest.MovedClaim})
			server := fmt.Sprint(formatstest.Restored, format)
			old := findOpenAlert(t, cfg, stored, alert{Code: health.StandbyDiverged, Node: server, Object: formatstest.CopiedClaim})
			checkDivergedCopyKeepsAlert(t, cfg, old)
		})
	}
}

// findOpenAlert returns the alert with the key of another one. It must be open, and known to the webhook of a
// machine.
func findOpenAlert(t *testing.T, cfg config.Config, stored ledger, like alert) alert {
	t.Helper()
	a, found := stored[like.key()]
	wasSent := a.Told == newReceiver(settings.Alerts(cfg)).id()
	if !found || a.key() != like.key() || !a.firing() || a.Started.IsZero() || !wasSent {
		t.Fatalf("the ledger is %+v, want the open alert %q, which the webhook has received", stored, like.key())
	}
	return a
}

// checkDivergedCopyKeepsAlert checks that this version's problem of the diverged copy neither ends nor repeats
// the alert of a release.
func checkDivergedCopyKeepsAlert(t *testing.T, cfg config.Config, old alert) {
	entries, err := volumedir.At(cfg.Paths().LocalStorage).Trash().ListDiverged()
	if err != nil || len(entries) != 1 {
		t.Fatalf("the trash contains the diverged copies %+v, want one: %v", entries, err)
	}
	s := newStory(t, config.AlertText)
	old.Told = s.to.id() // the webhook of the fixture no longer exists
	s.ledger[old.key()] = old
	e := observation{self: old.Server}
	e.machines.List = []observe.Machine{{Name: old.Node, Server: true, Report: observe.Report{Leads: true}}}
	e.survey.Alerts = raised(old.Node, []health.Problem{standby.Diverged(old.Node, entries[0])})
	for range 3 {
		s.minute(e)
	}
	if len(s.received) > 0 {
		t.Fatalf("while the copy exists, the webhook gets %q", <-s.received)
	}
	e.survey.Alerts = nil
	for range 3 {
		s.minute(e)
	}
	if len(s.received) != 1 || s.ledger[old.key()].firing() {
		t.Errorf("without the copy, the webhook gets %d messages, and the ledger is %+v", len(s.received), s.ledger)
	}
}
