package scenario

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Limits for conditions, several times what they take on an idle machine with two cores.
const (
	Soon  = 30 * time.Second // what kelp does within seconds
	PodUp = 60 * time.Second // a pod with an image that is already on the node
	Ready = 90 * time.Second // a server with its packaged components
)

// Joined is the limit until a node that joins is ready.
const Joined = 60 * time.Second

// Stall is longer than the duration of any lease in Kubernetes.
const Stall = 35 * time.Second

// WaitUntilElapsed waits until a duration has passed since then. It is for tests that nothing
// happens for this long.
func WaitUntilElapsed(t *testing.T, since time.Time, d time.Duration) {
	t.Helper()
	hosts.Eventually(t, d+Soon, "enough time has passed", func(context.Context) error {
		if time.Since(since) < d {
			return errors.New("not yet")
		}
		return nil
	})
}

// ContextOf returns a context for cleanup functions, which run after the test's context is done.
func ContextOf(t *testing.T) context.Context { return context.WithoutCancel(t.Context()) }
