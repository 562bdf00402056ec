package serviceaccount

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func start(t *testing.T, client kubernetes.Interface, timeout time.Duration) *Waiter {
	t.Helper()
	w := &Waiter{timeout: timeout, connect: func() (kubernetes.Interface, error) { return client, nil }}
	returned := make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(func() {
		cancel()
		if err := <-returned; err != nil {
			t.Error(err)
		}
	})
	go func() { returned <- w.Run(ctx) }()
	return w
}

func TestReadyWhenTheServiceAccountExists(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset()
	w := start(t, client, time.Hour)
	if err := poll.Until(t.Context(), time.Minute, func(ctx context.Context) error {
		if err := w.Ready(ctx); err == nil || !strings.Contains(err.Error(), "ServiceAccount") {
			return errors.New("Ready does not return the reason")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "default", Namespace: "default"}}
	if err := client.Tracker().Add(account); err != nil {
		t.Fatal(err)
	}
	if err := poll.Until(t.Context(), time.Minute, w.Ready); err != nil {
		t.Error(err)
	}
}

func TestReadyAfterTheTimeout(t *testing.T) {
	t.Parallel()
	w := start(t, fake.NewClientset(), time.Millisecond)
	if err := poll.Until(t.Context(), time.Minute, w.Ready); err != nil {
		t.Error(err)
	}
}
