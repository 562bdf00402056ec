package references

import (
	"cmp"
	"iter"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

const account = "ServiceAccount"

// Node is an object of any kind.
type Node struct {
	metav1.Object
	Name objects.Name
	// Template and Pods are set only for workloads.
	Template *corev1.PodTemplateSpec
	Pods     []*corev1.Pod
}

// Graph says which workload owns a pod, and what an object needs. It has Services, policies and roles only for the
// namespaces whose History was read. It computes links on demand, and is not safe for concurrent use.
type Graph struct {
	cluster *objects.Cluster
	nodes   map[objects.Name]*Node
	// lists has the nodes by their kind and namespace, with an empty name.
	lists     map[objects.Name][]*Node
	workloads map[string][]*Node // by namespace
	pods      map[types.NamespacedName]*corev1.Pod
	byLabel   map[podLabel][]*corev1.Pod
	services  objects.ServiceNames
	links     map[*Node][]objects.Name
}

// NewGraph returns the graph of the objects that were read.
func NewGraph(c *objects.Cluster) *Graph {
	h := &c.History
	g := &Graph{
		cluster:   c,
		nodes:     map[objects.Name]*Node{},
		lists:     map[objects.Name][]*Node{},
		workloads: map[string][]*Node{},
		pods:      make(map[types.NamespacedName]*corev1.Pod, len(c.Pods)),
		services:  objects.NamesOfServices(c.Services, h.Services),
		links:     map[*Node][]objects.Name{},
	}
	addAll(g, "Namespace", c.Namespaces)
	addAll(g, "Ingress", c.Ingresses)
	addAll(g, "IngressClass", c.IngressClasses)
	addAll(g, Claim, c.Claims)
	addAll(g, "PersistentVolume", c.Volumes)
	addAll(g, "HorizontalPodAutoscaler", c.Autoscalers)
	addAll(g, Service, h.Services)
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
	return g
}

// Node returns the object with a name, or nil. The name of a ReplicaSet, or of a Job of a CronJob, leads to its workload.
func (g *Graph) Node(name objects.Name) *Node { return g.nodes[name] }

// All returns each name for which Node has a result.
func (g *Graph) All() iter.Seq2[objects.Name, *Node] {
	return func(yield func(objects.Name, *Node) bool) {
		for name, n := range g.nodes {
			if n != nil && !yield(name, n) {
				return
			}
		}
	}
}

// Workloads returns the workloads of a namespace.
func (g *Graph) Workloads(namespace string) []*Node { return g.workloads[namespace] }

// ServiceNames returns the names of all Services.
func (g *Graph) ServiceNames() objects.ServiceNames { return g.services }

func addAll[T any](g *Graph, kind string, list []T) {
	for i := range list {
		g.add(kind, any(&list[i]).(metav1.Object))
	}
}

func (g *Graph) add(kind string, o metav1.Object) *Node {
	n := &Node{Object: o, Name: objects.Name{Kind: kind, Namespace: o.GetNamespace(), Name: o.GetName()}}
	g.nodes[n.Name] = n
	list := objects.Name{Kind: kind, Namespace: o.GetNamespace()}
	g.lists[list] = append(g.lists[list], n)
	return n
}

func (g *Graph) list(kind, namespace string) []*Node {
	return g.lists[objects.Name{Kind: kind, Namespace: namespace}]
}

func (g *Graph) addWorkloads(c *objects.Cluster) {
	add := func(kind string, o metav1.Object, template *corev1.PodTemplateSpec) *Node {
		n := g.add(kind, o)
		n.Template = template
		g.workloads[o.GetNamespace()] = append(g.workloads[o.GetNamespace()], n)
		return n
	}
	for i := range c.Deployments {
		add("Deployment", &c.Deployments[i], &c.Deployments[i].Spec.Template)
	}
	for i := range c.StatefulSets {
		add("StatefulSet", &c.StatefulSets[i], &c.StatefulSets[i].Spec.Template)
	}
	for i := range c.DaemonSets {
		add("DaemonSet", &c.DaemonSets[i], &c.DaemonSets[i].Spec.Template)
	}
	for i := range c.CronJobs {
		add("CronJob", &c.CronJobs[i], &c.CronJobs[i].Spec.JobTemplate.Spec.Template)
	}
	// The name of a ReplicaSet or of a Job of a CronJob leads to the node of its controller.
	for i := range c.ReplicaSets {
		o := &c.ReplicaSets[i]
		g.nodes[objects.Name{Kind: "ReplicaSet", Namespace: o.Namespace, Name: o.Name}] = g.ControllerOf(o)
	}
	for i := range c.Jobs {
		o := &c.Jobs[i]
		if owner := g.ControllerOf(o); owner != nil {
			g.nodes[objects.Name{Kind: "Job", Namespace: o.Namespace, Name: o.Name}] = owner
		} else {
			add("Job", o, &o.Spec.Template)
		}
	}
	for i := range c.Pods {
		p := &c.Pods[i]
		g.pods[types.NamespacedName{Namespace: p.Namespace, Name: p.Name}] = p
		owner := cmp.Or(g.ControllerOf(p), g.nodes[g.OwnerOf(p)])
		if owner == nil {
			owner = add("Pod", p, &corev1.PodTemplateSpec{ObjectMeta: p.ObjectMeta, Spec: p.Spec})
		}
		owner.Pods = append(owner.Pods, p)
		// The first pod of an operator stands for its custom resource.
		if ref := objects.ControllerOf(p); ref.Kind != "" && ref.Kind != "Node" {
			g.nodes[objects.Name{Kind: ref.Kind, Namespace: p.Namespace, Name: ref.Name}] = owner
		}
	}
}

// ControllerOf returns the workload that controls an object, or nil.
func (g *Graph) ControllerOf(o metav1.Object) *Node {
	ref := objects.ControllerOf(o)
	owner := g.nodes[objects.Name{Kind: ref.Kind, Namespace: o.GetNamespace(), Name: ref.Name}]
	if owner == nil || owner.Template == nil {
		return nil
	}
	return owner
}
