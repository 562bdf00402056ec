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

func TestHistoryOfEveryReleaseKeepsItsIncidents(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(7) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg := formatstest.Unpack(t, format, formatstest.Troubled)
			printed := readPrintedHistory(t, cfg)
			v := buildOldView(t, cfg, printed)
			for _, e := range printed.Events {
				if !slices.Contains(v.Events, e) {
					t.Errorf("the event %+v is missing", e)
				}
			}
			stories, lines := timeline.Tell(v)
			for _, s := range stories {
				lines = append(lines, s.Events()...)
			}
			for name, severity := range map[string]period.Severity{formatstest.CrashedDeployment: period.Error, formatstest.RecreatedClaim: period.Warning} {
				if !slices.ContainsFunc(lines, func(e period.Event) bool { return strings.HasSuffix(e.Name, name) && e.Severity == severity }) {
					t.Errorf("the timeline has no %s about %s", severity, name)
				}
			}
		})
	}
}
