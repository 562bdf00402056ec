package leader

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
)

// maxOwners limits the search for the owners of a pod, because their references can form a cycle.
const maxOwners = 8

// membership is the place of a pod among the pods that may elect a leader.
type membership struct {
	// of has a key for the StatefulSet and for the operator of the pod. An operator is the API group of a custom
	// resource in one namespace, because many operators give each replica an owner of its own.
	of []string
	// sharesClaims is set for the pod of a ReplicaSet, which has no volumes of its own.
	sharesClaims bool
}

// replicaOf follows the owner references of a pod through the workloads of Kubernetes. The pod of a Job is no replica.
func (c *controller) replicaOf(ctx context.Context, pod *corev1.Pod) (r membership, err error) {
	apps := c.Kube.AppsV1()
	owners := slices.Clone(pod.OwnerReferences)
	for i := 0; i < min(len(owners), maxOwners); i++ {
		ref := owners[i]
		var owner metav1.Object
		switch kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind(); kind.String() {
		case "StatefulSet.apps":
			r.of = append(r.of, "StatefulSet "+pod.Namespace+"/"+ref.Name)
			owner, err = apps.StatefulSets(pod.Namespace).Get(ctx, ref.Name, metav1.GetOptions{})
		case "ReplicaSet.apps":
			r.sharesClaims = true
			owner, err = apps.ReplicaSets(pod.Namespace).Get(ctx, ref.Name, metav1.GetOptions{})
		case "Deployment.apps":
			owner, err = apps.Deployments(pod.Namespace).Get(ctx, ref.Name, metav1.GetOptions{})
		case "DaemonSet.apps":
			owner, err = apps.DaemonSets(pod.Namespace).Get(ctx, ref.Name, metav1.GetOptions{})
		default:
			if kind.Group != "" && kind.Group != "batch" {
				r.of = append(r.of, "operator "+pod.Namespace+"/"+kind.Group)
			}
			continue
		}
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return membership{}, fmt.Errorf("read %s %s: %w", ref.Kind, ref.Name, err)
		}
		owners = append(owners, owner.GetOwnerReferences()...)
	}
	return r, nil
}

// replicas describes pods of one namespace, by their names.
type replicas map[string]membership

// groupToFreeze is groupOf for a backup. It never returns a group that freezes two replicas.
func (c *controller) groupToFreeze(ctx context.Context, list []volumes.Volume, pods []corev1.Pod) ([]volumes.Volume, []hook.Plan, error) {
	members, plans, err := groupOf(list, pods)
	if err != nil {
		return members, nil, err
	}
	all := replicas{}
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
		plans[i].ReplicaOf = all[p.Name].of
	}
	return members, plans, nil
}

// pairIn returns two replicas that a backup would freeze together, or "".
func (all replicas) pairIn(plans []hook.Plan) (first, second string) {
	if !hook.MayFreeze(plans) {
		return "", ""
	}
	seen := map[string]string{} // a pod, by key
	for _, p := range plans {
		if all[p.Name].sharesClaims {
			continue
		}
		for _, key := range all[p.Name].of {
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
func (all replicas) split(group []volumes.Volume, pods []corev1.Pod) ([]volumes.Volume, []hook.Plan) {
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
