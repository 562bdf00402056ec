package view

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

// The file of a release tells a failure that has ended, and a warning that lasts.
func TestHistoryOfEveryReleaseKeepsItsIncidents(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(7) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg := formatstest.Unpack(t, format, formatstest.Troubled)
			printed := readPrintedHistory(t, cfg)
			events := buildOldView(t, cfg, printed).Events
			for _, e := range printed.Events {
				if !slices.Contains(events, e) {
					t.Errorf("the event %+v is missing", e)
				}
			}
			incidents, _ := timeline.Fold(events)
			crash := findIncident(t, incidents, "default/"+formatstest.CrashedDeployment, period.Error)
			if !crash.End.After(crash.Start) || crash.Cause() == "" {
				t.Errorf("the incident of the Deployment is %+v, want a cause and an end", crash)
			}
			empty := findIncident(t, incidents, formatstest.RecreatedClaim, period.Warning)
			if !empty.End.IsZero() || !strings.Contains(empty.Cause(), "created again") {
				t.Errorf("the incident of the claim is %+v, want its cause and no end", empty)
			}
		})
	}
}

func findIncident(t *testing.T, incidents []*timeline.Incident, name string, severity period.Severity) timeline.Incident {
	t.Helper()
	for _, in := range incidents {
		if strings.HasSuffix(in.Name, name) && in.Severity == severity {
			return *in
		}
	}
	t.Fatalf("none of the %d incidents is about %s with the severity %s", len(incidents), name, severity)
	return timeline.Incident{}
}
