package machines

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

func podOnSpot() *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", UID: "first"}, Spec: corev1.PodSpec{NodeName: "spot"}}
}

func TestNodeAndPodsAreDeletedByTheirUID(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	f.add(t, podOnSpot())
	c := &observation{Ephemeral: f.Ephemeral}
	must(t, c.remove(t.Context(), f.start(t)[0], silenceLimit, "test"))
	deletions := 0
	for _, action := range f.api.Actions() {
		deletion, ok := action.(clienttesting.DeleteActionImpl)
		if !ok {
			continue
		}
		deletions++
		if p := deletion.DeleteOptions.Preconditions; p == nil || p.UID == nil {
			t.Errorf("%s is deleted by its name", deletion.Name)
		}
	}
	if deletions != 2 {
		t.Errorf("%d deletions, want those of the Node and its pod", deletions)
	}
}

func TestPodsOfANewMachineWithTheSameNameStay(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	f.api.PrependReactor("list", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
		must(t, registry.Register(t.Context(), f.opts.Documents, request("spot", "second key"), epoch))
		f.add(t, podOnSpot())
		return false, nil, nil
	})
	c := &observation{Ephemeral: f.Ephemeral}
	must(t, c.remove(t.Context(), f.start(t)[0], silenceLimit, "test"))
	if _, err := f.api.CoreV1().Pods("shop").Get(t.Context(), "db-0", metav1.GetOptions{}); err != nil {
		t.Error(err)
	}
}

func TestNodeOfAMachineThatIsNotEvictedStays(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	must(t, (&ServerNodes{client: f.api, documents: f.opts.Documents}).Delete(t.Context(), "spot"))
	if _, err := f.api.CoreV1().Nodes().Get(t.Context(), "spot", metav1.GetOptions{}); err != nil {
		t.Error(err)
	}
}

func TestMachineThatReportsStaysDespiteAnOutdatedCache(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	c := &observation{Ephemeral: f.Ephemeral, nodes: map[string]*corev1.Node{"spot": nodeWith("spot", corev1.ConditionUnknown)}}
	_, err := f.api.CoreV1().Nodes().Update(t.Context(), nodeWith("spot", corev1.ConditionTrue), metav1.UpdateOptions{})
	must(t, err)
	if err := c.remove(t.Context(), f.start(t)[0], silenceLimit, "test"); !errors.Is(err, errHeard) || f.removed(t) {
		t.Errorf("got %v, removed: %t", err, f.removed(t))
	}
}
