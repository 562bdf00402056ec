// Package serviceaccount waits for the default ServiceAccount. The API server rejects pods in the
// default namespace without it, and the node may be ready before it exists.
package serviceaccount

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
)

// timeout limits the wait: the user may have disabled the controller that creates the
// ServiceAccount.
const timeout = 2 * time.Minute

// Waiter is ready when the default ServiceAccount exists, or after two minutes.
type Waiter struct {
	connect func() (kubernetes.Interface, error)
	timeout time.Duration
	ready   readiness.Result
}

// New returns a Waiter that reaches the API server with a kubeconfig.
func New(kubeconfig string) *Waiter {
	return &Waiter{timeout: timeout, connect: func() (kubernetes.Interface, error) { return kubeclient.New(kubeconfig) }}
}

// Run waits for the ServiceAccount. It returns when ctx is done.
func (w *Waiter) Run(ctx context.Context) error {
	client, err := w.connect()
	if err != nil {
		return err
	}
	err = poll.Until(ctx, w.timeout, func(ctx context.Context) error {
		err := check(ctx, client)
		if err != nil {
			w.ready.Set(err)
		}
		return err
	})
	if err != nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).Warn("default ServiceAccount does not exist, pods in the default namespace are rejected")
	}
	w.ready.Set(nil)
	<-ctx.Done()
	return nil
}

// Ready returns nil when the wait is over.
func (w *Waiter) Ready(context.Context) error {
	return w.ready.Err("waiting for the API server")
}

func check(ctx context.Context, client kubernetes.Interface) error {
	_, err := client.CoreV1().ServiceAccounts(metav1.NamespaceDefault).Get(ctx, "default", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return errors.New("kube-controller-manager has not created the default ServiceAccount yet")
	}
	if err != nil {
		return fmt.Errorf("get default ServiceAccount: %w", err)
	}
	return nil
}
