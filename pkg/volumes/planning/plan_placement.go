package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// place returns the node for a volume: the one that the user named, else its previous one, else the
// one that suits best.
func (c Planner) place(ctx context.Context, named, previous string, existing []volumes.Volume) (string, error) {
	nodes, err := c.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return "", fmt.Errorf("list nodes: %w", err)
	}
	if named != "" {
		if !slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool { return n.Name == named }) {
			return "", fmt.Errorf("there is no node %q: kelp node list shows them", named)
		}
		return named, nil
	}
	if gone, err := c.GoneOrLost(ctx, previous); err != nil || !gone {
		return previous, err
	}
	machines, err := registry.List(ctx, c.Documents)
	if err != nil {
		return "", err
	}
	return emptiest(lasting(withoutEvicted(nodes.Items, machines), machines), existing)
}

// withoutEvicted leaves out the Nodes of evicted machines. After a reset, they can still seem ready.
func withoutEvicted(nodes []corev1.Node, machines []registry.Machine) []corev1.Node {
	evicted := map[string]bool{}
	for _, m := range machines {
		evicted[m.Name] = m.State == registry.Evicted
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(n corev1.Node) bool { return evicted[n.Name] })
}

// lasting returns the nodes that no autoscaler removes with their volumes, or all nodes if none of those
// is ready.
func lasting(nodes []corev1.Node, machines []registry.Machine) []corev1.Node {
	ephemeral := map[string]bool{}
	for _, m := range machines {
		ephemeral[m.Name] = m.Ephemeral()
	}
	found := slices.DeleteFunc(slices.Clone(nodes), func(n corev1.Node) bool { return ephemeral[n.Name] || !nodefacts.Ready(&n) })
	if len(found) == 0 {
		return nodes
	}
	return found
}

// emptiest returns the ready node with the fewest volumes. It prefers those that accept all pods.
func emptiest(nodes []corev1.Node, existing []volumes.Volume) (string, error) {
	cost := map[string]int{}
	for _, v := range existing {
		cost[v.Node()]++
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n corev1.Node) bool { return !nodefacts.Ready(&n) })
	if len(nodes) == 0 {
		return "", errors.New("no node is ready")
	}
	for _, n := range nodes {
		if n.Spec.Unschedulable || slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule }) {
			cost[n.Name] += len(existing) + 1
		}
	}
	return slices.MinFunc(nodes, func(a, b corev1.Node) int { return cmp.Or(cost[a.Name]-cost[b.Name], cmp.Compare(a.Name, b.Name)) }).Name, nil
}

// ephemeralNote returns a warning if volumes on a node are lost at the next scale-down, or "".
func (c Planner) ephemeralNote(ctx context.Context, node string) string {
	m, err := registry.Get(ctx, c.Documents, node)
	if err != nil || !m.Ephemeral() { // the restore reports a broken datastore
		return ""
	}
	return fmt.Sprintf("node %s is ephemeral, and the volume is lost with it: use kelp volume move", node)
}

// taintNote returns a warning if a node keeps pods away, as a witness does, or "".
func (c Planner) taintNote(ctx context.Context, name string) string {
	node, err := c.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil { // the restore reports it
		return ""
	}
	for _, t := range node.Spec.Taints {
		isOfCondition := strings.HasPrefix(t.Key, "node.kubernetes.io/")
		if t.Effect != corev1.TaintEffectPreferNoSchedule && !isOfCondition {
			return fmt.Sprintf("node %s has the taint %s: unless the pods tolerate it, remove it, or use kelp volume move", name, t.ToString())
		}
	}
	if node.Spec.Unschedulable {
		return fmt.Sprintf("node %s is cordoned, so the pods wait: run kelp kubectl uncordon %[1]s, or use kelp volume move", name)
	}
	return ""
}
