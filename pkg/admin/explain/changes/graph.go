package changes

import (
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// The kinds that this package treats in a way of their own.
const (
	deployment = "Deployment"
	cronJob    = "CronJob"
	service    = "Service"
	claim      = "PersistentVolumeClaim"
	account    = "ServiceAccount"
)

// node is an object of any kind.
type node struct {
	metav1.Object
	name objects.Name
	// The remaining fields are set only for workloads.
	template  *corev1.PodTemplateSpec
	pods      []*corev1.Pod
	revisions []revision // the oldest first
}

// String returns the kind and the name, as findings have them.
func (n *node) String() string {
	return n.name.Kind + " " + strings.TrimPrefix(n.name.Namespace+"/"+n.name.Name, "/")
}

// graph has the objects of the evidence. Their links and changes are computed on demand.
type graph struct {
	observe.Evidence
	nodes map[objects.Name]*node
	// lists has the nodes by their kind and namespace, with an empty name.
	lists     map[objects.Name][]*node
	workloads map[string][]*node // by namespace
	services  objects.ServiceNames
	links     map[*node][]objects.Name
	changes   map[*node][]change
	clock     clock
}

func newGraph(e observe.Evidence) *graph {
	c := &e.Cluster
	h := &c.History
	g := &graph{
		Evidence:  e,
		nodes:     map[objects.Name]*node{},
		lists:     map[objects.Name][]*node{},
		workloads: map[string][]*node{},
		services:  objects.NamesOfServices(c.Services, h.Services),
		links:     map[*node][]objects.Name{},
		changes:   map[*node][]change{},
	}
	addAll(g, "Namespace", c.Namespaces)
	addAll(g, "Ingress", c.Ingresses)
	addAll(g, "IngressClass", c.IngressClasses)
	addAll(g, claim, c.Claims)
	addAll(g, "PersistentVolume", c.Volumes)
	addAll(g, "HorizontalPodAutoscaler", c.Autoscalers)
	addAll(g, service, h.Services)
	addAll(g, "NetworkPolicy", h.Policies)
	addAll(g, account, h.Accounts)
	addAll(g, "ResourceQuota", h.Quotas)
	addAll(g, "LimitRange", h.LimitRanges)
	addAll(g, "Role", h.Roles)
	addAll(g, "RoleBinding", h.Bindings)
	addAll(g, "ClusterRole", h.ClusterRoles)
	addAll(g, "ClusterRoleBinding", h.ClusterBindings)
	for i := range c.OtherSites {
		g.add(c.OtherSites[i].GetKind(), &c.OtherSites[i])
	}
	for name, setting := range h.Settings {
		if !setting.Missing {
			g.add(name.Kind, &setting.ObjectMeta)
		}
	}
	g.addWorkloads(c)
	g.addRevisions(c)
	g.clock = newClock(g)
	return g
}

func addAll[T any](g *graph, kind string, list []T) {
	for i := range list {
		g.add(kind, any(&list[i]).(metav1.Object))
	}
}

func (g *graph) add(kind string, o metav1.Object) *node {
	n := &node{Object: o, name: objects.Name{Kind: kind, Namespace: o.GetNamespace(), Name: o.GetName()}}
	g.nodes[n.name] = n
	list := objects.Name{Kind: kind, Namespace: o.GetNamespace()}
	g.lists[list] = append(g.lists[list], n)
	return n
}

func (g *graph) list(kind, namespace string) []*node {
	return g.lists[objects.Name{Kind: kind, Namespace: namespace}]
}

func (g *graph) addWorkloads(c *objects.Cluster) {
	add := func(kind string, o metav1.Object, template *corev1.PodTemplateSpec) *node {
		n := g.add(kind, o)
		n.template = template
		g.workloads[o.GetNamespace()] = append(g.workloads[o.GetNamespace()], n)
		return n
	}
	for i := range c.Deployments {
		add(deployment, &c.Deployments[i], &c.Deployments[i].Spec.Template)
	}
	for i := range c.StatefulSets {
		add("StatefulSet", &c.StatefulSets[i], &c.StatefulSets[i].Spec.Template)
	}
	for i := range c.DaemonSets {
		add("DaemonSet", &c.DaemonSets[i], &c.DaemonSets[i].Spec.Template)
	}
	for i := range c.CronJobs {
		add(cronJob, &c.CronJobs[i], &c.CronJobs[i].Spec.JobTemplate.Spec.Template)
	}
	// The name of a ReplicaSet or of a Job of a CronJob leads to the node of its controller.
	for i := range c.ReplicaSets {
		o := &c.ReplicaSets[i]
		g.nodes[objects.Name{Kind: "ReplicaSet", Namespace: o.Namespace, Name: o.Name}] = g.controllerOf(o)
	}
	for i := range c.Jobs {
		o := &c.Jobs[i]
		if owner := g.controllerOf(o); owner != nil {
			g.nodes[objects.Name{Kind: "Job", Namespace: o.Namespace, Name: o.Name}] = owner
		} else {
			add("Job", o, &o.Spec.Template)
		}
	}
	for i := range c.Pods {
		p := &c.Pods[i]
		owner := g.controllerOf(p)
		if owner == nil {
			owner = add("Pod", p, &corev1.PodTemplateSpec{ObjectMeta: p.ObjectMeta, Spec: p.Spec})
		}
		owner.pods = append(owner.pods, p)
		// The first pod of an operator stands for its custom resource.
		if ref := observe.ControllerOf(p); ref.Kind != "" && ref.Kind != "Node" {
			g.nodes[objects.Name{Kind: ref.Kind, Namespace: p.Namespace, Name: ref.Name}] = owner
		}
	}
}

// controllerOf returns the workload that controls an object, or nil.
func (g *graph) controllerOf(o metav1.Object) *node {
	ref := observe.ControllerOf(o)
	owner := g.nodes[objects.Name{Kind: ref.Kind, Namespace: o.GetNamespace(), Name: ref.Name}]
	if owner == nil || owner.template == nil {
		return nil
	}
	return owner
}

// find returns the node for a text of the form "Kind namespace/name", or nil.
func (g *graph) find(text string) *node {
	kind, rest, _ := strings.Cut(text, " ")
	namespace, name, _ := strings.Cut(rest, "/")
	return g.nodes[objects.Name{Kind: kind, Namespace: namespace, Name: name}]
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
