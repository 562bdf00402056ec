package observe

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

func TestIndexSelectsTheSamePodsAsKubernetes(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	someLabels := func() map[string]string {
		set := map[string]string{}
		for range random.IntN(4) {
			set[fmt.Sprint("key", random.IntN(3))] = []string{"", "a", "b"}[random.IntN(3)]
		}
		return set
	}
	var e Evidence
	for i := range 200 {
		meta := metav1.ObjectMeta{Namespace: fmt.Sprint(i % 2), Name: fmt.Sprint(i / 2), Labels: someLabels()}
		e.Cluster.Pods = append(e.Cluster.Pods, corev1.Pod{ObjectMeta: meta})
	}
	index := e.Graph()
	for i := range e.Cluster.Pods {
		named := &e.Cluster.Pods[i]
		if index.Pod(named.Namespace, named.Name) != named {
			t.Errorf("pod %s/%s is not found by its name", named.Namespace, named.Name)
		}
		s := &corev1.Service{ObjectMeta: named.ObjectMeta, Spec: corev1.ServiceSpec{Selector: someLabels()}}
		var want []*corev1.Pod
		for j := range e.Cluster.Pods {
			p := &e.Cluster.Pods[j]
			if p.Namespace == s.Namespace && len(s.Spec.Selector) > 0 && labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(p.Labels)) {
				want = append(want, p)
			}
		}
		if got := index.SelectedBy(s); !slices.Equal(got, want) {
			t.Errorf("the selector %v selects %d pods, want %d in the order of the list", s.Spec.Selector, len(got), len(want))
		}
	}
}
