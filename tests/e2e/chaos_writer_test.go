//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// chaosWriter creates ConfigMaps. Unlike a ledger it continues after a restore.
type chaosWriter struct {
	mu    sync.Mutex // held during a write
	acked []string
}

func startChaosWriter(t *testing.T, client kubernetes.Interface) *chaosWriter {
	w := &chaosWriter{}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		pace := time.NewTicker(500 * time.Millisecond)
		defer pace.Stop()
		for i := 0; t.Context().Err() == nil; i++ {
			<-pace.C
			w.write(t.Context(), client, fmt.Sprintf("write-%d", i))
		}
	})
	return w
}

func (w *chaosWriter) write(ctx context.Context, client kubernetes.Interface, name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if _, err := client.CoreV1().ConfigMaps("default").Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}}, metav1.CreateOptions{}); err == nil {
		w.acked = append(w.acked, name)
	}
}

func (w *chaosWriter) acknowledged() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acked)
}

// dropAllBut forgets the writes that a restore drops.
func (w *chaosWriter) dropAllBut(kept []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acked = slices.Clone(kept)
}

func (w *chaosWriter) awaitWrite(t *testing.T) {
	t.Helper()
	before := len(w.acknowledged())
	hosts.Eventually(t, 4*scenario.Soon, "a write is acknowledged", func(context.Context) error {
		if len(w.acknowledged()) == before {
			return errors.New("there is no new one")
		}
		return nil
	})
}

// check fails the test if a server lacks an acknowledged write.
func (w *chaosWriter) check(t *testing.T, s *scenario.Server) {
	t.Helper()
	acked, listed := w.acknowledged(), ""
	hosts.Eventually(t, 2*scenario.Soon, "list ConfigMaps on "+s.Name, func(ctx context.Context) (err error) {
		listed, err = s.Kubectl(ctx, "get", "configmaps", "-o", "jsonpath={.items[*].metadata.name}")
		return err
	})
	have := strings.Fields(listed)
	if lost := slices.DeleteFunc(acked, func(name string) bool { return slices.Contains(have, name) }); len(lost) > 0 {
		t.Fatalf("%s lacks the acknowledged writes %v", s.Name, lost)
	}
}
