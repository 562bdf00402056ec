package doctor

import (
	"strings"
	"testing"
)

func TestPartOfClusterIsNeverGood(t *testing.T) {
	t.Parallel()
	v := Visible{Evidence: healthy()}
	if r := v.Diagnose(); r.Count(Good) > 0 || r.Count(Unknown) == 0 || strings.Contains(r.Summary(), "no problems") {
		t.Errorf("%s: %+v", r.Summary(), r)
	}
	v.Cluster.Nodes, v.Cluster.Errs = nil, map[string]string{"nodes": "forbidden", "jobs": "forbidden"}
	if r := v.Diagnose(); r.Count(Problem) > 0 || v.Workloads() != nil {
		t.Errorf("objects that cannot be listed count as missing: %+v, %+v", r, v.Workloads())
	}
}
