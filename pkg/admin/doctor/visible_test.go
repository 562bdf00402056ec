package doctor

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/judge"
)

func TestPartOfClusterIsNeverGood(t *testing.T) {
	t.Parallel()
	v := evidence.Visible{Evidence: healthy()}
	if r := DiagnoseVisible(v); r.Count(finding.Good) > 0 || r.Count(finding.Unknown) == 0 || strings.Contains(r.Summary(), "no problems") {
		t.Errorf("%s: %+v", r.Summary(), r)
	}
	v.Cluster.Nodes, v.Cluster.Errs = nil, map[string]string{"nodes": "forbidden", "jobs": "forbidden"}
	if r := DiagnoseVisible(v); r.Count(finding.Problem) > 0 || judge.VisibleWorkloads(v) != nil {
		t.Errorf("objects that cannot be listed count as missing: %+v, %+v", r, judge.VisibleWorkloads(v))
	}
}
