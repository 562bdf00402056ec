package namespace

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

var errDeleting = errors.New("it is still being deleted")

// Upstream (Kubernetes 1.37): the namespace controller deletes the pods first, and returns after half of their longest
// grace period, even if they have ended at once. It also returns five seconds after each change of the namespace.
// Remove when it watches the pods. TestRestoreWithoutSnapshotName has a pod with a grace period of half an hour.
const (
	remindedAt    = "kelp.io/restore-waits"
	remindedEvery = 3 * time.Second
)

// awaitNamespace waits while the namespace is being deleted, and reports whether it exists.
func (r *run) awaitNamespace(ctx context.Context) (exists bool, err error) {
	var reminded time.Time
	var running string
	timeout := poll.Until(ctx, patience, func(context.Context) error {
		var live *corev1.Namespace
		live, err = r.API.Kube.CoreV1().Namespaces().Get(ctx, r.Namespace, metav1.GetOptions{})
		exists = err == nil && live.DeletionTimestamp == nil
		switch {
		case exists || err != nil:
			return nil
		case r.DryRun:
			r.items[0].note("%v, and the restore waits for that", errDeleting)
			return nil
		}
		r.Progress.Stepf("waiting for the deletion of namespace %s to finish", r.Namespace)
		if time.Since(reminded) > remindedEvery {
			reminded, running = time.Now(), r.remindDeleter(ctx, live)
		}
		return errDeleting
	})
	switch {
	case timeout != nil && running != "":
		return false, hint.Wrap(fmt.Errorf("namespace %s is still terminating, because pod %s has not ended", r.Namespace, running),
			"repeat the restore when it has ended")
	case timeout != nil:
		return false, hint.Wrap(fmt.Errorf("namespace %s is still terminating", r.Namespace),
			"kelp kubectl describe namespace "+r.Namespace+" shows what is left; repeat the restore when it is gone")
	case err != nil && !apierrors.IsNotFound(err):
		return false, hint.Wrap(fmt.Errorf("read namespace %s: %w", r.Namespace, err), NeedsCluster)
	}
	return exists, nil
}

// remindDeleter makes Kubernetes continue with the deletion if all pods have ended. Otherwise it returns the name of a pod.
// After a failure, the restore only waits longer.
func (r *run) remindDeleter(ctx context.Context, live *corev1.Namespace) (running string) {
	pods, err := r.API.Kube.CoreV1().Pods(r.Namespace).List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return ""
	}
	if len(pods.Items) > 0 {
		return pods.Items[0].Name
	}
	patch := fmt.Sprintf(`{"metadata": {"uid": %q, "annotations": {%q: %q}}}`, live.UID, remindedAt, time.Now().UTC().Format(time.RFC3339))
	_, _ = r.API.Kube.CoreV1().Namespaces().Patch(ctx, r.Namespace, types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	return ""
}
