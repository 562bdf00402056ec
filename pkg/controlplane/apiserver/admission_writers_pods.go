package apiserver

import (
	"context"
	"fmt"
	"maps"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/kubernetes/pkg/apis/core"
	deploymentutil "k8s.io/kubernetes/pkg/controller/deployment/util"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/internal/podclaims"
)

// admitPod names the predecessors of a Deployment's only pod. With maxSurge: 0, the controller scales the new
// ReplicaSet up as soon as it has scaled the old one down, which may not have deleted its pod yet.
func (p *singleWriter) admitPod(ctx context.Context, namespace string, pod *core.Pod) error {
	claims, err := writableClaims(&pod.Spec)
	if len(claims) == 0 || err != nil {
		return err
	}
	set, err := p.replicaSetOf(ctx, namespace, pod)
	if err != nil {
		return err
	}
	if set == nil {
		return p.admitPodOfStatefulSet(ctx, namespace, pod, claims)
	}
	if set.Annotations[deploymentutil.MaxReplicasAnnotation] != "1" { // the replicas of the Deployment plus its surge
		return nil
	}
	uids, err := p.predecessors(ctx, set)
	setUIDs(pod, podclaims.Predecessors, uids)
	if err != nil || set.Annotations[deploymentutil.RevisionAnnotation] != "1" {
		return err
	}
	return p.nameOlderWriters(ctx, set, pod, claims)
}

func setUIDs(pod *core.Pod, annotation string, uids []string) {
	if len(uids) > 0 {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, annotation, strings.Join(uids, ","))
	}
}

// predecessors returns the UIDs of the pods of other revisions that are certain to be deleted.
func (p *singleWriter) predecessors(ctx context.Context, set *appsv1.ReplicaSet) (uids []string, _ error) {
	selector := *set.Spec.Selector
	selector.MatchLabels = maps.Clone(selector.MatchLabels)
	delete(selector.MatchLabels, appsv1.DefaultDeploymentUniqueLabelKey)
	revisions, err := metav1.LabelSelectorAsSelector(&selector)
	if err != nil {
		return nil, fmt.Errorf("read selector of ReplicaSet %s: %w", set.Name, err)
	}
	pods, err := p.client.CoreV1().Pods(set.Namespace).List(ctx, metav1.ListOptions{LabelSelector: revisions.String()})
	if err != nil {
		return nil, fmt.Errorf("list pods that ReplicaSet %s replaces: %w", set.Name, err)
	}
	for i := range pods.Items {
		other := &pods.Items[i]
		if other.DeletionTimestamp != nil || replicaSetRef(other) == nil || metav1.IsControlledBy(other, set) {
			continue
		}
		owner, err := p.replicaSetOf(ctx, set.Namespace, other)
		if err != nil {
			return nil, err
		}
		if owner == nil || ptr.Deref(owner.Spec.Replicas, 1) == 0 {
			uids = append(uids, string(other.UID))
		}
	}
	return uids, nil
}

// replicaSetOf returns nil if no ReplicaSet controls the pod, or if it was deleted.
func (p *singleWriter) replicaSetOf(ctx context.Context, namespace string, pod metav1.Object) (*appsv1.ReplicaSet, error) {
	ref := replicaSetRef(pod)
	if ref == nil {
		return nil, nil
	}
	set, err := p.client.AppsV1().ReplicaSets(namespace).Get(ctx, ref.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("get ReplicaSet %s: %w", ref.Name, err)
	case set.UID != ref.UID:
		return nil, nil
	}
	return set, nil
}

func replicaSetRef(pod metav1.Object) *metav1.OwnerReference {
	ref := metav1.GetControllerOf(pod)
	if ref == nil || ref.Kind != "ReplicaSet" || ref.APIVersion != appsv1.SchemeGroupVersion.String() {
		return nil
	}
	return ref
}
