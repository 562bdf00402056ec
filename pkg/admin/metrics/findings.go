package metrics

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// ClusterFindings returns the source of the findings about the cluster, for a server.
func ClusterFindings(current func() config.Config) func() []health.Problem {
	var last []health.Problem
	return Cached(30*time.Second, func() ([]health.Problem, error) {
		ctx, cancel := context.WithTimeout(context.Background(), 6*time.Second)
		defer cancel()
		e := judge.Collect(ctx, observe.Evidence{Scope: observe.ForDaemon, Config: current()}, observe.Options{})
		last = updated(last, judge.Of(e))
		return last, nil
	})
}

// updated returns the alerts that no machine reports itself. Those that could not be checked stay as they were.
func updated(last []health.Problem, judged judge.Result) []health.Problem {
	list := slices.DeleteFunc(slices.Clone(last), func(old health.Problem) bool { return slices.Contains(judged.Checked, old.Code) })
	var found []health.Problem
	for _, f := range judged.Verdicts.Alerts() {
		if f.Reporter == "" {
			list = slices.DeleteFunc(list, func(old health.Problem) bool { return old.Code == f.Code && old.Object == f.Object })
			found = append(found, f.Problem())
		}
	}
	return append(list, found...)
}

func (c collector) findings(s sink) {
	var own []health.Problem
	if c.Snapshot != nil { // a component reports disk-low, and users' rules expect it among the findings
		own = slices.DeleteFunc(slices.Clone(c.Snapshot().Problems), func(p health.Problem) bool { return p.Code != health.DiskLow })
	}
	if c.Findings != nil {
		own = append(own, c.Findings()...)
	}
	s.putFindings(finding, own)
	if c.ClusterFindings != nil && c.Leads() {
		s.putFindings(clusterFinding, c.ClusterFindings())
	}
}

func (s sink) putFindings(m *Metric, list []health.Problem) {
	series := map[[3]string]bool{} // a route can have two findings, and a duplicate fails the scrape
	for _, p := range list {
		series[[3]string{string(p.Code), printable.Line(p.Object), string(p.Severity)}] = true
	}
	for labels := range series {
		s.put(m, 1, labels[:]...)
	}
}
