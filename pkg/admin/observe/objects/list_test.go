package objects

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

func TestUntimedRequestsReportErrorsButNoDuration(t *testing.T) {
	r := &requests{errs: map[string]string{}}
	r.addUntimed("routes", func() error { return errors.New("refused") })
	r.running.Wait()
	if r.slowest != 0 || r.errs["routes"] != "refused" {
		t.Errorf("got the duration %s and the errors %v, want no duration and the error of routes", r.slowest, r.errs)
	}
}

func TestListIntoStoresTheItems(t *testing.T) {
	kube := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "alpha"}})
	var nodes []corev1.Node
	err := listInto(t.Context(), &nodes, kube.CoreV1().Nodes(), metav1.ListOptions{})()
	if err != nil || len(nodes) != 1 || nodes[0].Name != "alpha" {
		t.Errorf("got %v and error %v, want the node alpha", nodes, err)
	}
}
