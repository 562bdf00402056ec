package sample

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
)

// downtimeOf plays a letter for each minute: the site does not exist (.), fails (f), fails after it has
// answered a request (w), or is missing from a failed list (?). At R, another leader continues. The result
// has an X for each minute of downtime, and a > for each minute in which the site is recorded as starting.
func downtimeOf(script string, isFirstTerm bool) string {
	var s Sampler
	var got strings.Builder
	s.Resume(nil, isFirstTerm)
	line, _ := timeline.Resume(nil, true, noon)
	for minutes, step := range script {
		in := cluster(minutes)
		switch step {
		case 'R':
			s = Sampler{}
			s.Resume(line.Marks(), false)
			got.WriteRune(step)
			continue
		case '?':
			in.Cluster.Errs = map[string]string{"routes": "timeout"}
			in.Cluster.Websites = nil
		case '.':
			in.Cluster.Websites = nil
		case 'w':
			var seen visits.Log
			seen.Count(in.Now.Add(-time.Minute), visits.Failed, 0)
			seen.Count(in.Now.Add(-10*time.Second), visits.Worked, 0)
			in.Visits.Add(visits.Answer{Now: in.Now, Routes: map[string]visits.Log{site.Name: seen}}, in.Now)
		}
		r := s.take(in)
		line.Observe(r.Facts, r.Complete, in.Now)
		got.WriteString(markOf(r.Samples[0].Cells.Of(site)))
	}
	return got.String()
}

func markOf(c *record.Cell) string {
	switch {
	case c.DownMillis > 0:
		return "X"
	case c.State() == period.Starting:
		return ">"
	}
	return "-"
}

func TestAvailabilityBeginsWhenASiteFirstWorks(t *testing.T) {
	for name, c := range map[string]struct {
		script      string
		isFirstTerm bool
		want        string
	}{
		"new site":                      {".ffwff", false, "->>>XX"},
		"new cluster":                   {"ffwf", true, ">>>X"},
		"it never works":                {".fffffff", false, "->>>>>--"},
		"another leader":                {".fRfwf", false, "->R>>X"},
		"an outage outlasts a leader":   {".wfRf", false, "->XRX"},
		"an outage of unknown age":      {"ff", false, "XX"},
		"a failed list makes no outage": {"f?f", false, "X-X"},
	} {
		if got := downtimeOf(c.script, c.isFirstTerm); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
