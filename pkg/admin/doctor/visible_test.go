package doctor

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/status"
)

func TestPartOfClusterIsNeverGood(t *testing.T) {
	t.Parallel()
	v := observe.Visible{Evidence: healthy()}
	if r := DiagnoseVisible(v); r.Count(issue.Good) > 0 || r.Count(issue.Unknown) == 0 || strings.Contains(r.Summary(), "no problems") {
		t.Errorf("%s: %+v", r.Summary(), r)
	}
	v.Cluster.Nodes, v.Cluster.Errs = nil, map[string]string{"nodes": "forbidden", "jobs": "forbidden"}
	if r := DiagnoseVisible(v); r.Count(issue.Problem) > 0 || status.PartialOf(v).Workloads != nil {
		t.Errorf("objects that cannot be listed count as missing: %+v, %+v", r, status.PartialOf(v).Workloads)
	}
}
