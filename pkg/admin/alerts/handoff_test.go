package alerts

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestPassTakesOnlyFreshAndCompleteEvidence(t *testing.T) {
	t.Parallel()
	lastPass := time.Now()
	for name, c := range map[string]struct {
		began, pass time.Duration
		other       observe.Machine
		taken       bool
	}{
		"fresh":                    {began: time.Second, pass: 2 * time.Second, taken: true},
		"older than the last pass": {began: -time.Second, pass: 2 * time.Second},
		"after a slow delivery":    {began: time.Second, pass: time.Minute},
		"a machine is silent":      {began: time.Second, pass: 2 * time.Second, other: observe.Machine{Err: "timed out"}},
		"another server leads":     {began: time.Second, pass: 2 * time.Second, other: observe.Machine{Name: "b", Server: true, Report: observe.Report{Leads: true}}},
	} {
		h := handoff{lastPass: lastPass}
		h.offer(observation{self: "a", machines: observe.Machines{List: []observe.Machine{{Name: "a", Server: true}, c.other}}}, lastPass.Add(c.began))
		if _, taken := h.take(lastPass.Add(c.pass)); taken != c.taken {
			t.Errorf("%s: taken: %t", name, taken)
		}
		if _, again := h.take(lastPass.Add(c.pass)); again {
			t.Errorf("%s: the next pass took it, too", name)
		}
	}
}
