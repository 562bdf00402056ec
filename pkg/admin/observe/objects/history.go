package objects

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
)

// History has the further objects that tell what was changed in some namespaces. Kubernetes keeps all of
// this: revisions of pod templates, and the times of writes in managedFields.
type History struct {
	// Namespaces were read. The name "" stands for all namespaces.
	Namespaces []string

	Revisions       []appsv1.ControllerRevision
	Services        []corev1.Service
	Policies        []networkingv1.NetworkPolicy
	Accounts        []corev1.ServiceAccount
	Quotas          []corev1.ResourceQuota
	LimitRanges     []corev1.LimitRange
	Roles           []rbacv1.Role
	Bindings        []rbacv1.RoleBinding
	ClusterRoles    []rbacv1.ClusterRole
	ClusterBindings []rbacv1.ClusterRoleBinding
	// Settings has the ConfigMaps and Secrets that applications refer to.
	Settings map[Name]Setting
}

// Covers reports whether a namespace was read.
func (h History) Covers(namespace string) bool {
	return slices.Contains(h.Namespaces, namespace) || slices.Contains(h.Namespaces, metav1.NamespaceAll)
}

// ReadHistory returns a History with a further namespace, but without its Settings. It omits what the user may
// not list, and fails if any other request fails.
func (c Client) ReadHistory(ctx context.Context, h History, namespace string) (History, error) {
	var running errgroup.Group
	start := func(read func() error) {
		running.Go(func() error { return utilerrors.FilterOut(read(), apierrors.IsForbidden) })
	}
	r := request{ctx: ctx}
	core := c.Kube.CoreV1()
	rbac := c.Kube.RbacV1()
	start(func() error { return all(r, &h.Revisions, c.Kube.AppsV1().ControllerRevisions(namespace)) })
	start(func() error { return all(r, &h.Services, core.Services(namespace)) })
	start(func() error { return all(r, &h.Policies, c.Kube.NetworkingV1().NetworkPolicies(namespace)) })
	start(func() error { return all(r, &h.Accounts, core.ServiceAccounts(namespace)) })
	start(func() error { return all(r, &h.Quotas, core.ResourceQuotas(namespace)) })
	start(func() error { return all(r, &h.LimitRanges, core.LimitRanges(namespace)) })
	start(func() error { return all(r, &h.Roles, rbac.Roles(namespace)) })
	start(func() error { return all(r, &h.Bindings, rbac.RoleBindings(namespace)) })
	if len(h.Namespaces) == 0 {
		ofUsers := metav1.ListOptions{LabelSelector: "kubernetes.io/bootstrapping!=rbac-defaults"}
		start(func() error { return listInto(ctx, &h.ClusterRoles, rbac.ClusterRoles(), ofUsers, 0) })
		start(func() error { return listInto(ctx, &h.ClusterBindings, rbac.ClusterRoleBindings(), ofUsers, 0) })
	}
	err := running.Wait()
	h.Namespaces = append(h.Namespaces, namespace)
	return h, err
}
