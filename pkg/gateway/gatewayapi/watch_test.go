package gatewayapi

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

func TestOnlyChangesOfTheStatusAreSkipped(t *testing.T) {
	t.Parallel()
	old := metav1.ObjectMeta{UID: "a", Generation: 1, ResourceVersion: "1"}
	for _, c := range []struct {
		change string
		now    metav1.ObjectMeta
		same   bool
	}{
		{"status", metav1.ObjectMeta{UID: "a", Generation: 1, ResourceVersion: "2"}, true},
		{"spec", metav1.ObjectMeta{UID: "a", Generation: 2}, false},
		{"annotation", metav1.ObjectMeta{UID: "a", Generation: 1, Annotations: map[string]string{"a": "b"}}, false},
		{"created again while the watch was broken", metav1.ObjectMeta{UID: "b", Generation: 1}, false},
	} {
		if same := kubewatch.SameSpec(&old, &c.now); same != c.same {
			t.Errorf("%s: the change is skipped: %t, want %t", c.change, same, c.same)
		}
	}
}
