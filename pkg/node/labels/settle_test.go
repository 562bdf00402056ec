package labels

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
)

func TestInterruptedChangeIsCompletedOrUndone(t *testing.T) {
	t.Parallel()
	before := Settings{Labels: []string{"kept=1", "gone=1", "disk=hdd"}, Taints: []string{"old=1:NoSchedule"}}
	after := Settings{Labels: []string{"kept=1", "new=1", "disk=ssd"}, Taints: []string{"new=1:NoSchedule"}}
	unpatched, _ := Update(&corev1.Node{}, Settings{}, before)
	patched, _ := Update(unpatched, before, after)
	for name, node := range map[string]*corev1.Node{"before the patch": unpatched, "after the patch": patched} {
		for _, want := range []Settings{before, after, {}} {
			got, _ := Update(node, Settle(node, before, after), want)
			if clean, _ := Update(&corev1.Node{}, Settings{}, want); !equality.Semantic.DeepEqual(got, clean) {
				t.Errorf("interrupted %s: labels %v and taints %v, want %v", name, got.Labels, got.Spec.Taints, want)
			}
		}
	}
}
