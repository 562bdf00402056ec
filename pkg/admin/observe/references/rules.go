package references

import (
	"cmp"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// rulesFor returns the objects that decide whether the pods of a workload exist, and where they may connect.
func (g *Graph) rulesFor(w *Node) []objects.Name {
	namespace := w.Name.Namespace
	names := []objects.Name{{Kind: "Namespace", Name: namespace}}
	for _, n := range slices.Concat(g.list("ResourceQuota", namespace), g.list("LimitRange", namespace)) {
		names = append(names, n.Name)
	}
	for _, n := range g.list("HorizontalPodAutoscaler", namespace) {
		target := n.Object.(*autoscalingv2.HorizontalPodAutoscaler).Spec.ScaleTargetRef
		if target.Kind == w.Name.Kind && target.Name == w.Name.Name {
			names = append(names, n.Name)
		}
	}
	for _, n := range g.list("NetworkPolicy", namespace) {
		selector, err := metav1.LabelSelectorAsSelector(&n.Object.(*networkingv1.NetworkPolicy).Spec.PodSelector)
		if err != nil {
			continue
		}
		selects := func(other *Node) bool { return selector.Matches(labels.Set(other.Template.Labels)) }
		if selects(w) || !slices.ContainsFunc(g.workloads[namespace], selects) {
			names = append(names, n.Name)
		}
	}
	return names
}

// bindingsOf returns the bindings of the ServiceAccount of a workload.
func (g *Graph) bindingsOf(w *Node) (names []objects.Name) {
	for _, b := range g.cluster.History.Bindings {
		if g.mayBind(w, b.Namespace, b.Subjects) {
			names = append(names, objects.Name{Kind: "RoleBinding", Namespace: b.Namespace, Name: b.Name})
		}
	}
	for _, b := range g.cluster.History.ClusterBindings {
		if g.mayBind(w, "", b.Subjects) {
			names = append(names, objects.Name{Kind: "ClusterRoleBinding", Name: b.Name})
		}
	}
	return names
}

// mayBind reports whether a binding in a namespace names the ServiceAccount of a workload, or may have named
// it: the binding is close to that ServiceAccount, and no workload uses its subjects.
func (g *Graph) mayBind(w *Node, namespace string, subjects []rbacv1.Subject) bool {
	isInUse := false
	isClose := namespace == w.Name.Namespace
	for _, s := range subjects {
		if s.Kind != account {
			continue
		}
		home := cmp.Or(s.Namespace, namespace)
		if home == w.Name.Namespace && s.Name == accountOf(w) {
			return true
		}
		isClose = isClose || home == w.Name.Namespace || s.Name == accountOf(w)
		for _, other := range g.workloads[home] {
			isInUse = isInUse || accountOf(other) == s.Name
		}
	}
	return accountOf(w) != "default" && isClose && !isInUse
}
