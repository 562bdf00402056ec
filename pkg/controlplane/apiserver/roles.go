package apiserver

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/retry"
	rbac "k8s.io/component-helpers/auth/rbac/reconciliation"
	"k8s.io/kubernetes/plugin/pkg/auth/authorizer/rbac/bootstrappolicy"
)

// roleWriters is the number of roles that are written in parallel.
const roleWriters = 8

// ensureRoles creates and updates the default roles of Kubernetes and kelp. Like upstream, it keeps
// rules that users have added. It lists all roles first and writes only the differences, while
// upstream reads each of 200 objects.
func ensureRoles(ctx context.Context, client kubernetes.Interface) error {
	roles, err := snapshotRoles(ctx, client)
	if err != nil {
		return err
	}
	bindings, err := snapshotBindings(ctx, client)
	if err != nil {
		return err
	}
	group, _ := errgroup.WithContext(ctx)
	group.SetLimit(roleWriters)
	for _, role := range wantedRoles() {
		group.Go(func() error {
			opts := rbac.ReconcileRoleOptions{Role: role, Client: roles, Confirm: true}
			return write("role", role.GetName(), func() error { _, err := opts.Run(); return err })
		})
	}
	for _, binding := range wantedBindings() {
		group.Go(func() error {
			opts := rbac.ReconcileRoleBindingOptions{RoleBinding: binding, Client: bindings, Confirm: true}
			return write("role binding", binding.GetName(), func() error { _, err := opts.Run(); return err })
		})
	}
	return group.Wait()
}

func write(kind, name string, try func() error) error {
	err := retry.OnError(retry.DefaultBackoff, func(err error) bool {
		return apierrors.IsConflict(err) || apierrors.IsServiceUnavailable(err)
	}, try)
	if err != nil {
		return fmt.Errorf("update %s %s: %w", kind, name, err)
	}
	return nil
}

func wantedRoles() []rbac.RuleOwner {
	var wanted []rbac.RuleOwner
	for _, role := range slices.Concat(kelpRoles(), bootstrappolicy.ClusterRoles(), bootstrappolicy.ControllerRoles()) {
		wanted = append(wanted, rbac.ClusterRoleRuleOwner{ClusterRole: &role})
	}
	for _, roles := range bootstrappolicy.NamespaceRoles() {
		for _, role := range roles {
			wanted = append(wanted, rbac.RoleRuleOwner{Role: &role})
		}
	}
	return wanted
}

func wantedBindings() []rbac.RoleBinding {
	var wanted []rbac.RoleBinding
	for _, binding := range slices.Concat(kelpBindings(), bootstrappolicy.ClusterRoleBindings(), bootstrappolicy.ControllerRoleBindings()) {
		wanted = append(wanted, rbac.ClusterRoleBindingAdapter{ClusterRoleBinding: &binding})
	}
	for _, bindings := range bootstrappolicy.NamespaceRoleBindings() {
		for _, binding := range bindings {
			wanted = append(wanted, rbac.RoleBindingAdapter{RoleBinding: &binding})
		}
	}
	return wanted
}
