package recorder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/sample"
	"github.com/kelp-project/kelp/pkg/admin/history/trend"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// resumeWarnings continues the open warnings about disks, whose evidence can be on a server that is down.
func (t *term) resumeWarnings(ctx context.Context) {
	t.warnings = map[string]health.Problem{}
	for _, p := range t.incidents.Open(ctx, health.DiskFilling) {
		t.warnings[p.Object] = p
	}
	t.reportWarnings(ctx)
}

func (t *term) reportWarnings(ctx context.Context) {
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(t.warnings)) {
		problems = append(problems, t.warnings[name])
	}
	health.Report(ctx, health.DiskFilling, errors.Join(problems...))
}

// warn finds the trends, reports them, and adds the forecasts to the disks of the result.
func (t *term) warn(ctx context.Context, result sample.Result) {
	s := trend.Situation{Now: time.Now(), Claims: result.Claims, Warned: map[string]bool{}}
	for name := range t.warnings {
		s.Warned[name] = true
	}
	trends := t.analyst.Analyze(ctx, s)
	t.slow = trends.Slow
	t.warnings = nextWarnings(t.warnings, trends, result, s.Now)
	t.reportWarnings(ctx)
}

// nextWarnings returns the warnings by disk. An open one ends only on evidence, or with its disk.
func nextWarnings(open map[string]health.Problem, trends trend.Trends, result sample.Result, now time.Time) map[string]health.Problem {
	next := map[string]health.Problem{}
	exists := map[string]bool{}
	silent := map[string]bool{}
	for _, n := range result.Present.Nodes {
		silent[n.Name] = len(n.Disks) == 0
		for i, d := range n.Disks {
			name := n.Name + ":" + d.Dir
			exists[name] = true
			if f, found := trends.Filling[name]; found {
				n.Disks[i].Forecast = &f
				next[name] = health.Problem{Code: health.DiskFilling, Object: name, Cause: describe(n.Name, d.Dir, f, now)}
			}
		}
	}
	for name, warning := range open {
		node, _, _ := strings.Cut(name, ":")
		mayExist := exists[name] || silent[node] || !result.Complete
		lacksEvidence := !trends.Judged[name] || !exists[name]
		if _, renewed := next[name]; !renewed && mayExist && lacksEvidence {
			next[name] = warning
		}
	}
	return next
}

func describe(node, dir string, f period.Forecast, now time.Time) string {
	left := max(f.Full.Sub(now), time.Minute).Round(time.Minute)
	rate := printable.Size(f.BytesPerDay/24) + " an hour"
	if left > 24*time.Hour {
		rate = printable.Size(f.BytesPerDay) + " a day"
	}
	text := fmt.Sprintf("the disk of %s on %s will be full in about %s: it grows by %s", dir, node, duration.HumanDuration(left), rate)
	switch f.Grows {
	case "":
		return text
	case string(disks.Others):
		return text + ", mostly outside of kelp's directories"
	}
	return text + ", mostly in " + f.Grows
}
