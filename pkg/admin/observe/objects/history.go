package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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
	r := &requests{errs: map[string]string{}}
	add := func(resource string, request func() error) {
		r.addUntimed(resource, func() error {
			err := request()
			if apierrors.IsForbidden(err) {
				return nil
			}
			return err
		})
	}
	all := metav1.ListOptions{}
	core := c.Kube.CoreV1()
	rbac := c.Kube.RbacV1()
	add("controllerrevisions", listInto(ctx, &h.Revisions, c.Kube.AppsV1().ControllerRevisions(namespace), all))
	add("services", listInto(ctx, &h.Services, core.Services(namespace), all))
	add("networkpolicies", listInto(ctx, &h.Policies, c.Kube.NetworkingV1().NetworkPolicies(namespace), all))
	add("serviceaccounts", listInto(ctx, &h.Accounts, core.ServiceAccounts(namespace), all))
	add("resourcequotas", listInto(ctx, &h.Quotas, core.ResourceQuotas(namespace), all))
	add("limitranges", listInto(ctx, &h.LimitRanges, core.LimitRanges(namespace), all))
	add("roles", listInto(ctx, &h.Roles, rbac.Roles(namespace), all))
	add("rolebindings", listInto(ctx, &h.Bindings, rbac.RoleBindings(namespace), all))
	if len(h.Namespaces) == 0 {
		ofUsers := metav1.ListOptions{LabelSelector: "kubernetes.io/bootstrapping!=rbac-defaults"}
		add("clusterroles", listInto(ctx, &h.ClusterRoles, rbac.ClusterRoles(), ofUsers))
		add("clusterrolebindings", listInto(ctx, &h.ClusterBindings, rbac.ClusterRoleBindings(), ofUsers))
	}
	r.running.Wait()
	var errs []error
	for _, resource := range slices.Sorted(maps.Keys(r.errs)) {
		errs = append(errs, fmt.Errorf("list %s: %s", resource, r.errs[resource]))
	}
	h.Namespaces = append(h.Namespaces, namespace)
	return h, errors.Join(errs...)
}
