//go:build e2e

package e2e

import (
	"fmt"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// kubectl replace --force, StatefulSets and Helm hooks do this. The shared server uses SQLite.
func TestDeletedObjectsCanBeCreatedAgain(t *testing.T) {
	s := scenario.SharedServer(t)
	namespace := s.Namespace(t, "create-again")
	var all sync.WaitGroup
	for n := range 4 {
		maps := s.Client(t).CoreV1().ConfigMaps(namespace)
		all.Go(func() {
			object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("client-%d", n)}}
			for range 50 {
				if _, err := maps.Create(t.Context(), object, metav1.CreateOptions{}); err != nil {
					t.Errorf("create %s: %v", object.Name, err)
					return
				}
				if err := maps.Delete(t.Context(), object.Name, metav1.DeleteOptions{}); err != nil {
					t.Errorf("delete %s: %v", object.Name, err)
					return
				}
			}
		})
	}
	all.Wait()
}
