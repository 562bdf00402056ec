package namespace

import (
	"context"
	"fmt"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// guardRoles skips a missing ClusterRole that would give rights outside the namespace again. A user of the
// namespace can have named it in a RoleBinding, and an administrator can have deleted it to end those rights.
func (r *run) guardRoles(ctx context.Context) error {
	var missing []*item
	for _, it := range r.items {
		ofRelease := it.GetAnnotations()[releaseNamespace] == r.Namespace
		if it.is("clusterroles") && it.outcome == "" && !ofRelease {
			missing = append(missing, it)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	g, err := r.readGrants(ctx)
	if err != nil {
		return err
	}
	for _, it := range missing {
		if user := g.userOf(it.Name, it.GetLabels(), r.Namespace); user != "" {
			it.end(Skipped, "it would also give its rights through %s; kelp snapshot show prints it", user)
		}
	}
	return nil
}

// grants are the objects of the cluster that pass on the rights of ClusterRoles.
type grants struct {
	roles           []rbacv1.ClusterRole
	bindings        []rbacv1.RoleBinding
	clusterBindings []rbacv1.ClusterRoleBinding
}

func (r *run) readGrants(ctx context.Context) (grants, error) {
	api := r.API.Kube.RbacV1()
	roles, err := api.ClusterRoles().List(ctx, metav1.ListOptions{})
	if err != nil {
		return grants{}, fmt.Errorf("list ClusterRoles: %w", err)
	}
	bindings, err := api.RoleBindings("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return grants{}, fmt.Errorf("list RoleBindings: %w", err)
	}
	clusterBindings, err := api.ClusterRoleBindings().List(ctx, metav1.ListOptions{})
	if err != nil {
		return grants{}, fmt.Errorf("list ClusterRoleBindings: %w", err)
	}
	return grants{roles.Items, bindings.Items, clusterBindings.Items}, nil
}

// userOf names an object outside a namespace that would pass on the rights of a ClusterRole, or returns "".
func (g grants) userOf(role string, roleLabels map[string]string, namespace string) string {
	for _, b := range g.clusterBindings {
		if b.RoleRef.Name == role {
			return "ClusterRoleBinding " + b.Name
		}
	}
	for _, b := range g.bindings {
		if b.RoleRef.Kind == "ClusterRole" && b.RoleRef.Name == role && b.Namespace != namespace {
			return "RoleBinding " + b.Namespace + "/" + b.Name
		}
	}
	for _, other := range g.roles {
		if other.AggregationRule == nil {
			continue
		}
		for _, s := range other.AggregationRule.ClusterRoleSelectors {
			if selector, err := metav1.LabelSelectorAsSelector(&s); err == nil && selector.Matches(labels.Set(roleLabels)) {
				return "the aggregated ClusterRole " + other.Name
			}
		}
	}
	return ""
}
