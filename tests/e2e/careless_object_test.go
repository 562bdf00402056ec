//go:build e2e

package e2e

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

const (
	rewrittenName = "rewritten"
	rewrittenSize = 500_000
	// The user looks after minRewrites, and maxRewrites is the client's own bound.
	minRewrites, maxRewrites = 120, 600
)

// rewriteObject lets a client rewrite a large ConfigMap up to five times a second, until the user deletes that.
func (c *careless) rewriteObject(t *testing.T) {
	w := c.watchShop(t)
	c.admin().MustKubectl(t, "-n", "other", "create", "configmap", rewrittenName)
	objects := c.admin().Client(t).CoreV1().ConfigMaps("other")
	var rewrites atomic.Int64
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	running.Go(func() {
		pace := time.Tick(200 * time.Millisecond)
		for ; ctx.Err() == nil && rewrites.Load() < maxRewrites; <-pace {
			if rewrite(ctx, objects) == nil {
				rewrites.Add(1)
			}
		}
	})
	w.await(t, "the client keeps rewriting its object", func(context.Context) error {
		if n := rewrites.Load(); n < minRewrites {
			return fmt.Errorf("the API has accepted %d of %d writes", n, minRewrites)
		}
		return nil
	})
	w.awaitCulprit(t, culprit{words: []string{rewrittenName}})
	stop()
	c.log(t, "    the object was rewritten %d times", rewrites.Load())
	c.command(t, "kelp kubectl -n other delete configmap "+rewrittenName)
	w.end(t)
}

func rewrite(ctx context.Context, objects typedcorev1.ConfigMapInterface) error {
	state := make([]byte, rewrittenSize)
	if _, err := rand.Read(state); err != nil {
		return err
	}
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: rewrittenName}, BinaryData: map[string][]byte{"state": state}}
	_, err := objects.Update(ctx, object, metav1.UpdateOptions{})
	return err
}
