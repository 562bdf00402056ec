package recorder

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/sample"
	"github.com/kelp-project/kelp/pkg/admin/history/trend"
	"github.com/kelp-project/kelp/pkg/health"
)

func TestWarningEndsOnlyOnEvidence(t *testing.T) {
	const name = "a:/data"
	node := func(list ...period.Disk) []period.Node {
		return []period.Node{{Thing: period.Thing{Name: "a"}, Disks: list}}
	}
	for when, c := range map[string]struct {
		nodes        []period.Node
		judged, open bool
	}{
		"it has stopped growing":  {node(period.Disk{Dir: "/data"}), true, false},
		"its records are missing": {node(period.Disk{Dir: "/data"}), false, true},
		"its machine is silent":   {node(), true, true},
		"it was removed":          {node(period.Disk{Dir: "/other"}), false, false},
		"its machine has left":    {nil, false, false},
	} {
		result := sample.Result{Complete: true, Present: period.View{Nodes: c.nodes}}
		got := nextWarnings(map[string]health.Problem{name: {}}, trend.Trends{Judged: map[string]bool{name: c.judged}}, result, time.Now())
		if (len(got) == 1) != c.open {
			t.Errorf("%s: %v", when, got)
		}
	}
}
