package metrics

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/doctor"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// ClusterFindings returns the source of the findings about the cluster, for a server.
func ClusterFindings(cfg config.Config) func() []health.Problem {
	last := map[health.Code][]health.Problem{} // what cannot be checked stays as it was
	return Cached(30*time.Second, func() ([]health.Problem, error) {
		ctx, cancel := context.WithTimeout(context.Background(), 4*time.Second)
		defer cancel()
		maps.Copy(last, doctor.SurveyCluster(ctx, cfg).Problems)
		return slices.Concat(slices.Collect(maps.Values(last))...), nil
	})
}

func (c collector) findings(s sink) {
	if c.Findings != nil {
		s.putFindings(finding, c.Findings())
	}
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
