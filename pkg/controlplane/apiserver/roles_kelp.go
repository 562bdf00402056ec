package apiserver

import (
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

// kelpRoles returns the roles of kelp's own clients. The first pods on a node need them, so they
// are not among the manifests.
func kelpRoles() []rbacv1.ClusterRole {
	return []rbacv1.ClusterRole{{
		// flannel and the network policy engine use the kubelet's identity.
		ObjectMeta: metav1.ObjectMeta{Name: "kelp:network"},
		Rules: []rbacv1.PolicyRule{
			{APIGroups: []string{""}, Resources: []string{"nodes"}, Verbs: []string{"get", "list", "watch"}},
			{APIGroups: []string{""}, Resources: []string{"pods", "namespaces"}, Verbs: []string{"list", "watch"}},
			{APIGroups: []string{"networking.k8s.io"}, Resources: []string{"networkpolicies"}, Verbs: []string{"list", "watch"}},
		},
	}, {
		// A node watches for which floating addresses it is a candidate.
		ObjectMeta: metav1.ObjectMeta{Name: "kelp:floating-addresses"},
		Rules: []rbacv1.PolicyRule{{
			APIGroups: []string{""}, Resources: []string{"configmaps"}, ResourceNames: []string{"kelp-floating-addresses"}, Verbs: []string{"list", "watch"},
		}},
	}, {
		// A node watches for its turn in a cluster upgrade.
		ObjectMeta: metav1.ObjectMeta{Name: "kelp:upgrades"},
		Rules:      []rbacv1.PolicyRule{{APIGroups: []string{apis.Upgrades.Group}, Resources: []string{apis.Upgrades.Resource}, Verbs: []string{"get", "list", "watch"}}},
	}, {
		// For users to bind to their monitoring. It can find nodes, and read metrics from kelp, the
		// API server and kubelets.
		ObjectMeta: metav1.ObjectMeta{Name: "kelp:monitoring"},
		Rules: []rbacv1.PolicyRule{{
			APIGroups: []string{""}, Resources: []string{"nodes"}, Verbs: []string{"get", "list", "watch"},
		}, {
			APIGroups: []string{""}, Resources: []string{"nodes/metrics"}, Verbs: []string{"get"},
		}, {
			NonResourceURLs: []string{
				"/metrics", "/v1-kelp/metrics", "/v1-kelp/healthz", "/v1-kelp/healthz/*", "/v1-kelp/livez", "/v1-kelp/livez/*", "/v1-kelp/readyz", "/v1-kelp/readyz/*",
				"/v1-kelp/nodes/*",
			},
			Verbs: []string{"get"},
		}},
	}, {
		// For users to bind to people. All commands that a server runs for a kubeconfig only read.
		ObjectMeta: metav1.ObjectMeta{Name: "kelp:read-only"},
		Rules:      []rbacv1.PolicyRule{{NonResourceURLs: []string{"/v1-kelp/commands/*"}, Verbs: []string{"post"}}},
	}, {
		// The endpoint itself checks that the user may read the logs of the namespace.
		ObjectMeta: metav1.ObjectMeta{Name: "kelp:ask-for-logs"},
		Rules:      []rbacv1.PolicyRule{{NonResourceURLs: []string{"/v1-kelp/logs"}, Verbs: []string{"get"}}},
	}}
}

// nodes is the group of all kubelets.
const nodes = "system:nodes"

func kelpBindings() []rbacv1.ClusterRoleBinding {
	bind := func(name, role, kind, subject string) rbacv1.ClusterRoleBinding {
		return rbacv1.ClusterRoleBinding{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role},
			Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: kind, Name: subject}},
		}
	}
	return []rbacv1.ClusterRoleBinding{
		bind("kelp:kubelet-client", "system:kubelet-api-admin", rbacv1.GroupKind, "kelp:kubelet-client"),
		bind("kelp:network", "kelp:network", rbacv1.GroupKind, nodes),
		bind("kelp:node-proxier", "system:node-proxier", rbacv1.GroupKind, nodes), // kube-proxy, too
		bind("kelp:floating-addresses", "kelp:floating-addresses", rbacv1.GroupKind, nodes),
		bind("kelp:upgrades", "kelp:upgrades", rbacv1.GroupKind, nodes),
		bind("kelp:monitoring", "kelp:monitoring", rbacv1.GroupKind, "system:monitoring"),
		bind("kelp:ask-for-logs", "kelp:ask-for-logs", rbacv1.GroupKind, "system:authenticated"),
	}
}
