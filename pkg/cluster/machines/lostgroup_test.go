package machines

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

func TestGroupIsLostAfterHalfAnHourInWhichAllOtherNodesReport(t *testing.T) {
	t.Parallel()
	up, down := corev1.ConditionTrue, corev1.ConditionUnknown
	var g lostGroup
	for _, step := range []struct {
		minute time.Duration
		hub    corev1.ConditionStatus
		lost   bool
	}{{0, up, false}, {20, down, false}, {60, down, false}, {61, up, false}, {90, up, false}, {91, up, true}, {92, up, false}} {
		nodes := map[string]*corev1.Node{"hub": nodeWith("hub", step.hub), "a": nodeWith("a", down), "b": nodeWith("b", down)}
		if got := g.observe([]registry.Machine{{Name: "a"}, {Name: "b"}}, nodes, epoch.Add(step.minute*time.Minute)); got != step.lost {
			t.Errorf("minute %d: lost: %t", step.minute, got)
		}
	}
}
