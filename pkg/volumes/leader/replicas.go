package leader

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
)

// replicaOf returns the membership of a pod. It reads no custom resources, so all pods of an operator in one namespace
// are replicas. That only makes their backups take turns.
func (c *controller) replicaOf(ctx context.Context, pod *corev1.Pod) (replicas.Membership, error) {
	apps := c.Kube.AppsV1()
	return replicas.MembershipOf(pod, func(kind schema.GroupKind, name string) (owner metav1.Object, err error) {
		switch kind {
		case replicas.StatefulSet:
			owner, err = apps.StatefulSets(pod.Namespace).Get(ctx, name, metav1.GetOptions{})
		case replicas.ReplicaSet:
			owner, err = apps.ReplicaSets(pod.Namespace).Get(ctx, name, metav1.GetOptions{})
		case replicas.Deployment:
			owner, err = apps.Deployments(pod.Namespace).Get(ctx, name, metav1.GetOptions{})
		case replicas.DaemonSet:
			owner, err = apps.DaemonSets(pod.Namespace).Get(ctx, name, metav1.GetOptions{})
		}
		if apierrors.IsNotFound(err) {
			return nil, nil
		}
		return owner, err
	})
}

// memberships describes pods of one namespace, by their names.
type memberships map[string]replicas.Membership

// groupToFreeze is groupOf for a backup. It never returns a group that freezes two replicas.
func (c *controller) groupToFreeze(ctx context.Context, list []volumes.Volume, pods []corev1.Pod) ([]volumes.Volume, []hook.Plan, error) {
	members, plans, err := groupOf(list, pods)
	if err != nil {
		return members, nil, err
	}
	all := memberships{}
	for i, pod := range pods {
		if !slices.ContainsFunc(plans, func(p hook.Plan) bool { return p.Name == pod.Name }) {
			continue
		}
		if all[pod.Name], err = c.replicaOf(ctx, &pods[i]); err != nil {
			return members, nil, err
		}
	}
	if first, _ := all.pairIn(plans); first != "" {
		members, plans = all.split(members, pods)
	}
	for i, p := range plans {
		plans[i].ReplicaOf = all[p.Name].Of
	}
	return members, plans, nil
}

// pairIn returns two replicas that a backup would freeze together, or "".
func (all memberships) pairIn(plans []hook.Plan) (first, second string) {
	if !hook.MayFreeze(plans) {
		return "", ""
	}
	seen := map[string]string{} // a pod, by key
	for _, p := range plans {
		if all[p.Name].SharesClaims {
			continue
		}
		for _, key := range all[p.Name].Of {
			if other := seen[key]; other != "" && other != p.Name {
				return other, p.Name
			}
			seen[key] = p.Name
		}
	}
	return "", ""
}

// split returns the first volume of a group with as many others as one replica can be frozen for. A volume that two
// replicas use is copied alone, and without a freeze. groupOf must have accepted the group and its pods.
func (all memberships) split(group []volumes.Volume, pods []corev1.Pod) ([]volumes.Volume, []hook.Plan) {
	kept := group[:1]
	members, plans, _ := groupOf(kept, pods)
	if first, second := all.pairIn(plans); first != "" {
		for i := range plans {
			plans[i].Freeze, plans[i].Pause = 0, 0
			plans[i].Peers = []string{first, second}
		}
		return members, plans
	}
	for _, v := range group[1:] {
		more := append(slices.Clone(kept), v)
		larger, morePlans, _ := groupOf(more, pods)
		if first, _ := all.pairIn(morePlans); first == "" {
			kept, members, plans = more, larger, morePlans
		}
	}
	return members, plans
}
