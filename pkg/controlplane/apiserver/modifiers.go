package apiserver

import (
	"context"
	"fmt"
	"sync"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	rbac "k8s.io/component-helpers/auth/rbac/reconciliation"
)

// rbacObject is a role or a binding.
type rbacObject interface {
	GetNamespace() string
	GetName() string
}

// rbacClient is what upstream's clients for roles and for bindings have in common.
type rbacClient[T any] interface {
	Get(namespace, name string) (T, error)
	Create(T) (T, error)
	Update(T) (T, error)
}

// modifier reads and writes roles or bindings, of the cluster and of namespaces. It returns the first
// read of each object from a list. Later reads, after a conflict, go to the API. It is safe for
// concurrent use.
type modifier[T rbacObject, C rbacClient[T]] struct {
	resource            string
	cluster, namespaced C
	listed              []T
	read                sync.Map // has the keys NAMESPACE/NAME
}

func (m *modifier[T, C]) clientFor(namespace string) C {
	if namespace == "" {
		return m.cluster
	}
	return m.namespaced
}

// Get returns an object.
func (m *modifier[T, C]) Get(namespace, name string) (T, error) {
	_, readBefore := m.read.LoadOrStore(namespace+"/"+name, true)
	if readBefore {
		return m.clientFor(namespace).Get(namespace, name)
	}
	for _, o := range m.listed {
		if o.GetName() == name && o.GetNamespace() == namespace {
			return o, nil
		}
	}
	var none T
	return none, apierrors.NewNotFound(rbacv1.Resource(m.resource), name)
}

// Create creates an object, and its namespace if that does not exist.
func (m *modifier[T, C]) Create(o T) (T, error) { return m.clientFor(o.GetNamespace()).Create(o) }

// Update replaces an object.
func (m *modifier[T, C]) Update(o T) (T, error) { return m.clientFor(o.GetNamespace()).Update(o) }

type bindingModifier struct {
	*modifier[rbac.RoleBinding, rbac.RoleBindingModifier]
}

// Delete deletes a binding. It is needed because the role of a binding is immutable.
func (m bindingModifier) Delete(namespace, name string, uid types.UID) error {
	return m.clientFor(namespace).Delete(namespace, name, uid)
}

func snapshotRoles(ctx context.Context, client kubernetes.Interface) (rbac.RuleOwnerModifier, error) {
	m := &modifier[rbac.RuleOwner, rbac.RuleOwnerModifier]{
		resource:   "roles",
		cluster:    rbac.ClusterRoleModifier{Client: client.RbacV1().ClusterRoles()},
		namespaced: rbac.RoleModifier{Client: client.RbacV1(), NamespaceClient: client.CoreV1().Namespaces()},
	}
	clusterRoles, err := client.RbacV1().ClusterRoles().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list cluster roles: %w", err)
	}
	roles, err := client.RbacV1().Roles("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list roles: %w", err)
	}
	for i := range clusterRoles.Items {
		m.listed = append(m.listed, rbac.ClusterRoleRuleOwner{ClusterRole: &clusterRoles.Items[i]})
	}
	for i := range roles.Items {
		m.listed = append(m.listed, rbac.RoleRuleOwner{Role: &roles.Items[i]})
	}
	return m, nil
}

func snapshotBindings(ctx context.Context, client kubernetes.Interface) (rbac.RoleBindingModifier, error) {
	m := &modifier[rbac.RoleBinding, rbac.RoleBindingModifier]{
		resource:   "rolebindings",
		cluster:    rbac.ClusterRoleBindingClientAdapter{Client: client.RbacV1().ClusterRoleBindings()},
		namespaced: rbac.RoleBindingClientAdapter{Client: client.RbacV1(), NamespaceClient: client.CoreV1().Namespaces()},
	}
	clusterBindings, err := client.RbacV1().ClusterRoleBindings().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list cluster role bindings: %w", err)
	}
	bindings, err := client.RbacV1().RoleBindings("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list role bindings: %w", err)
	}
	for i := range clusterBindings.Items {
		m.listed = append(m.listed, rbac.ClusterRoleBindingAdapter{ClusterRoleBinding: &clusterBindings.Items[i]})
	}
	for i := range bindings.Items {
		m.listed = append(m.listed, rbac.RoleBindingAdapter{RoleBinding: &bindings.Items[i]})
	}
	return bindingModifier{m}, nil
}
