package release

import (
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

func TestReleasesWaitOnlyForARecentRestore(t *testing.T) {
	t.Parallel()
	namespace := func(name, manager string, age time.Duration) *corev1.Namespace {
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
			Name: name, CreationTimestamp: metav1.NewTime(time.Now().Add(-age)), ManagedFields: []metav1.ManagedFieldsEntry{{Manager: manager}},
		}}
	}
	client := fake.NewClientset(namespace("restoring", "kelp-restore", 0), namespace("abandoned", "kelp-restore", time.Hour), namespace("new", "kubectl", 0))
	for name, want := range map[string]error{"restoring": ErrRestoring, "abandoned": nil, "new": nil, "missing": nil} {
		if err := CheckNotRestoring(t.Context(), client, name); !errors.Is(err, want) {
			t.Errorf("namespace %s: %v, want %v", name, err, want)
		}
	}
}
