package namespace

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// NeedsCluster is the hint for an API that does not respond.
const NeedsCluster = "this restore needs a running cluster: kelp status shows whether kelp runs"

// LastIn returns the state of the namespace before its last loss in a running cluster.
func (h *History) LastIn(ctx context.Context, api kubeclient.Set) (Last, error) {
	live, err := api.Kube.CoreV1().Namespaces().Get(ctx, h.namespace, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return Last{}, hint.Wrap(fmt.Errorf("read namespace %s: %w", h.namespace, err), NeedsCluster)
	}
	if err != nil || live.DeletionTimestamp != nil {
		return h.Last(ctx, func(objects.Object) bool { return false })
	}
	var failed error
	listed, existing := map[schema.GroupVersionResource]bool{}, map[types.UID]bool{}
	last, err := h.Last(ctx, func(o objects.Object) bool {
		if resource := o.GroupVersionResource(); !listed[resource] {
			listed[resource] = true
			failed = errors.Join(failed, addExisting(ctx, api, o, existing))
		}
		return existing[o.GetUID()]
	})
	return last, errors.Join(failed, err)
}

// addExisting adds the UIDs of the objects that have the kind and the namespace of o, and are not being deleted.
func addExisting(ctx context.Context, api kubeclient.Set, o objects.Object, existing map[types.UID]bool) error {
	list, err := api.Metadata.Resource(o.GroupVersionResource()).Namespace(o.Namespace).List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) { // its definition was deleted
		return nil
	}
	if err != nil {
		return hint.Wrap(fmt.Errorf("list %s to find the lost objects: %w", resourceOf(o.Ref), err), "fix that, or name a snapshot")
	}
	for _, live := range list.Items {
		existing[live.UID] = live.DeletionTimestamp == nil
	}
	return nil
}

// liveWorkloads returns the claims of the namespace, and the objects that say which images use them.
func (r *run) liveWorkloads(ctx context.Context) (all []objects.Object, err error) {
	core, apps, batch := corev1.SchemeGroupVersion.WithResource, appsv1.SchemeGroupVersion.WithResource, batchv1.SchemeGroupVersion.WithResource
	for _, resource := range []schema.GroupVersionResource{
		core(claims), core("pods"), core("replicationcontrollers"), batch("jobs"), batch("cronjobs"),
		apps("deployments"), apps("replicasets"), apps("statefulsets"), apps("daemonsets"),
	} {
		list, err := r.API.Dynamic.Resource(resource).Namespace(r.Namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, hint.Wrap(fmt.Errorf("list %s: %w", resource.Resource, err), NeedsCluster)
		}
		for i, o := range list.Items {
			ref := objects.Ref{Resource: resource.Resource, Namespace: r.Namespace, Name: o.GetName()}
			all = append(all, objects.Object{Ref: ref, Unstructured: &list.Items[i]})
		}
	}
	return all, nil
}
