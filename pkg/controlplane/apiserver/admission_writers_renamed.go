package apiserver

import (
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/internal/podclaims"
)

// newWorkloadAge is the age up to which a workload may be the new name of one that is about to be deleted.
const newWorkloadAge = time.Minute

// admitPodOfStatefulSet calls nameOlderWriters if the pod is the only one of a StatefulSet.
func (p *singleWriter) admitPodOfStatefulSet(ctx context.Context, namespace string, pod *core.Pod, claims []string) error {
	ref := metav1.GetControllerOf(pod)
	if ref == nil || ref.Kind != "StatefulSet" || ref.APIVersion != appsv1.SchemeGroupVersion.String() {
		return nil
	}
	set, err := p.client.AppsV1().StatefulSets(namespace).Get(ctx, ref.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case err != nil:
		return fmt.Errorf("get StatefulSet %s: %w", ref.Name, err)
	case ptr.Deref(set.Spec.Replicas, 1) != 1:
		return nil
	}
	return p.nameOlderWriters(ctx, set, pod, claims)
}

// nameOlderWriters names the pods that wrote to the claims of a pod before its new workload was created. Nothing
// tells a renamed workload from a second one that shares the claim, so the node waits for them only briefly.
func (p *singleWriter) nameOlderWriters(ctx context.Context, workload metav1.Object, pod *core.Pod, claims []string) error {
	created := workload.GetCreationTimestamp()
	if time.Since(created.Time) > newWorkloadAge {
		return nil
	}
	pods, err := p.client.CoreV1().Pods(workload.GetNamespace()).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list pods that may write to claim %s: %w", claims[0], err)
	}
	isShared := func(m podclaims.Mount) bool { return slices.Contains(claims, m.Claim) }
	var uids []string
	for i := range pods.Items {
		other := &pods.Items[i]
		stays := other.DeletionTimestamp == nil && !podutil.IsPodTerminal(other)
		if stays && other.CreationTimestamp.Before(&created) && slices.ContainsFunc(podclaims.Writable(&other.Spec), isShared) {
			uids = append(uids, string(other.UID))
		}
	}
	setUIDs(pod, podclaims.PossiblePredecessors, uids)
	return nil
}
