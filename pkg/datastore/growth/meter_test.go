package growth

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// load is a writer. A %d in its key is replaced, so that it writes to that many objects in turn.
type load struct {
	key             string
	objects, writes int
	size            int64
	lasts           time.Duration
}

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// measure runs the loads together, and returns the time at which the last one ends.
func measure(m *Meter, loads ...load) (end time.Time) {
	done := make([]int, len(loads))
	for passed := time.Second; passed <= Window; passed += time.Second {
		for i, l := range loads {
			for ; done[i] < min(l.writes, l.writes*int(passed/time.Second)/int(l.lasts/time.Second)); done[i]++ {
				end = start.Add(passed)
				m.Add(strings.ReplaceAll(l.key, "%d", fmt.Sprint(done[i]%l.objects)), l.size, end)
			}
		}
	}
	return end
}

var (
	rewriter = load{"/registry/configmaps/shop/state", 1, 281, 500_000, 110 * time.Second}
	leases   = load{"/registry/leases/kube-node-lease/node-%d", 2000, 60_000, 600, Window}
	events   = load{"/registry/events/shop/event-%d", 50_000, 50_000, 800, Window}
)

func TestCulpritIsNamed(t *testing.T) {
	for want, loads := range map[string][]load{
		"281 writes to configmaps/state in namespace shop have added 134 MiB": {leases, events, rewriter},
		"to secrets in namespace ci have":                                     {{"/registry/secrets/ci/run-%d", 300, 300, 500_000, 110 * time.Second}},
		"to reports.example.com in namespace a.b have":                        {{"/registry/example.com/reports/a.b/r%d", 20, 300, 500_000, 2 * time.Minute}},
		"to reports.example.com/all have":                                     {{"/registry/example.com/reports/all", 1, 300, 500_000, time.Minute}},
		"to nodes/one have":                                                   {{"/registry/minions/one", 1, 6000, 10_000, Window}},
		"to services in namespace shop have":                                  {{"/registry/services/specs/shop/s%d", 50_000, 50_000, 10_000, Window}},
	} {
		var m Meter
		culprit, isFast := m.Culprit(measure(&m, loads...))
		if got := culprit.Problem().Cause; !isFast || !strings.Contains(got, want) {
			t.Errorf("got %t with %q, want %q", isFast, got, want)
		}
	}
}

func TestBusyClusterIsNotReported(t *testing.T) {
	for name, loads := range map[string][]load{
		"leases and events": {leases, events},
		"a rollout":         {{"/registry/pods/shop/web-%d", 2000, 16_000, 8000, Window}, events},
		"a large chart": {
			{"/registry/apiextensions.k8s.io/customresourcedefinitions/kind-%d", 50, 150, 600_000, 2 * time.Minute},
			{"/registry/secrets/shop/release", 1, 5, 1 << 20, time.Minute},
		},
		"a restore": {{"/registry/configmaps/shop/map-%d", 600, 600, 500_000, 55 * time.Second}},
	} {
		var m Meter
		if culprit, isFast := m.Culprit(measure(&m, loads...)); isFast {
			t.Errorf("%s: %+v", name, culprit)
		}
	}
}

func TestReportEndsAfterGrowth(t *testing.T) {
	var m Meter
	if culprit, isFast := m.Culprit(measure(&m, rewriter).Add(Window)); isFast {
		t.Errorf("%+v", culprit)
	}
}
