package changes

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// The kinds that this package treats in a way of their own.
const (
	cronJob = "CronJob"
	service = "Service"
	claim   = "PersistentVolumeClaim"
)

// node is an object, with its revisions if it is a workload.
type node struct {
	*references.Node
	revisions []revision // the oldest first
}

// String returns the kind and the name, as issues have them.
func (n *node) String() string { return n.Name.String() }

// graph adds revisions and changes to the graph of the evidence. It computes changes on demand.
type graph struct {
	observe.Evidence
	shared    *references.Graph
	nodes     map[objects.Name]*node
	workloads map[string][]*node // by namespace
	changes   map[*node][]change
	clock     clock
}

func newGraph(e observe.Evidence) *graph {
	g := &graph{Evidence: e, shared: references.NewGraph(&e.Cluster), nodes: map[objects.Name]*node{}, changes: map[*node][]change{}}
	g.workloads = map[string][]*node{}
	wrapped := map[*references.Node]*node{}
	for name, n := range g.shared.All() {
		if wrapped[n] == nil {
			wrapped[n] = &node{Node: n}
		}
		g.nodes[name] = wrapped[n]
		if n.Template != nil && n.Name == name {
			g.workloads[name.Namespace] = append(g.workloads[name.Namespace], wrapped[n])
		}
	}
	g.addRevisions(&e.Cluster)
	g.clock = newClock(g)
	return g
}

// controllerOf returns the workload that controls an object, or nil.
func (g *graph) controllerOf(o metav1.Object) *node {
	if owner := g.shared.ControllerOf(o); owner != nil {
		return g.nodes[owner.Name]
	}
	return nil
}

// needs also returns the workloads that a Service has selected before their last update.
func (g *graph) needs(n *node) []objects.Name {
	names := slices.Clone(g.shared.Needs(n.Node))
	s, isService := n.Object.(*corev1.Service)
	if !isService {
		return names
	}
	for _, w := range g.shared.Workloads(s.Namespace) {
		revisions := g.nodes[w.Name].revisions
		wasSelected := slices.ContainsFunc(revisions[max(0, len(revisions)-2):], func(r revision) bool { return objects.Serves(s, r.template.Labels) })
		if wasSelected && !slices.Contains(names, w.Name) {
			names = append(names, w.Name)
		}
	}
	return names
}

// application returns an object with all that it depends on, the nearest first.
func (g *graph) application(start *node) []*node {
	list := []*node{start}
	seen := map[*node]bool{nil: true, start: true}
	for i := 0; i < len(list); i++ {
		for _, name := range g.needs(list[i]) {
			if next := g.nodes[name]; !seen[next] {
				seen[next] = true
				list = append(list, next)
			}
		}
	}
	return list
}

// isStopped reports whether a workload is scaled to 0.
func (n *node) isStopped() bool {
	var replicas *int32
	switch o := n.Object.(type) {
	case *appsv1.Deployment:
		replicas = o.Spec.Replicas
	case *appsv1.StatefulSet:
		replicas = o.Spec.Replicas
	}
	return replicas != nil && *replicas == 0
}
