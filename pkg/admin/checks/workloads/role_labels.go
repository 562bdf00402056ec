package workloads

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

const (
	rolePrefix = "node-role.kubernetes.io/"
	serverRole = rolePrefix + "control-plane"
)

// k3sRoleCause explains a pod that would match a server if that had a label as in k3s. The cause is
// empty for other pods.
func k3sRoleCause(e observe.Evidence, spec corev1.PodSpec) (cause, next string) {
	required := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: spec})
	matchesWith := func(n corev1.Node, more labels.Set) bool {
		n.Labels = labels.Merge(n.Labels, more)
		matches, err := required.Match(&n)
		return err == nil && matches
	}
	for _, n := range e.Cluster.Nodes {
		if _, isServer := n.Labels[serverRole]; !isServer || matchesWith(n, nil) {
			continue
		}
		for _, key := range []string{serverRole, rolePrefix + "master", rolePrefix + "etcd"} {
			if matchesWith(n, labels.Set{key: "true"}) {
				return fmt.Sprintf("it selects %s=true as in k3s, but servers of kelp have %s with an empty value", key, serverRole),
					"change the selector, or: " + suggest.Command("kelp", "kubectl", "label", "nodes", "--overwrite", "-l", serverRole, key+"=true")
			}
		}
	}
	return "", ""
}

// CheckRoleSelectors reports DaemonSets for the servers of k3s. They have no pod that could be pending.
func CheckRoleSelectors(e observe.Evidence) []issue.Issue {
	var list []issue.Issue
	for _, d := range e.Cluster.DaemonSets {
		if cause, next := k3sRoleCause(e, d.Spec.Template.Spec); cause != "" {
			list = append(list, issue.NewWarning(issue.SubjectPods, "DaemonSet "+d.Namespace+"/"+d.Name+" does not run on all servers", cause, next))
		}
	}
	return list
}
