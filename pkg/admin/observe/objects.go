package observe

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// ReadyDelay is how long a container may run without being ready, after the delays of its probes.
const ReadyDelay = time.Minute

// serveDelay is how long a controller may take for a new object.
const serveDelay = 15 * time.Second

// OverdueObject reports whether an object is old enough that a controller should have served it.
func OverdueObject(e Evidence, o metav1.Object) bool {
	return o.GetDeletionTimestamp() == nil && e.Now.Sub(o.GetCreationTimestamp().Time) > serveDelay
}

// PodsByNamespace returns the pods of each namespace.
func (e Evidence) PodsByNamespace() map[string][]*corev1.Pod {
	pods := map[string][]*corev1.Pod{}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		pods[p.Namespace] = append(pods[p.Namespace], p)
	}
	return pods
}

// PodName returns the name of a pod for the text of a finding.
func PodName(p *corev1.Pod) string { return "pod " + p.Namespace + "/" + p.Name }

// claimsOfPod returns the claims of a pod, as namespace/name.
func claimsOfPod(p *corev1.Pod) (claims []string) {
	for _, v := range p.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			claims = append(claims, p.Namespace+"/"+v.PersistentVolumeClaim.ClaimName)
		}
	}
	return claims
}

// UsedBy reports whether a pod has a volume from a claim.
func UsedBy(p *corev1.Pod, c *corev1.PersistentVolumeClaim) bool {
	return p.Namespace == c.Namespace && slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == c.Name
	})
}

// UsedByPod reports whether a matching pod has a volume from a claim.
func UsedByPod(e Evidence, c *corev1.PersistentVolumeClaim, matches func(*corev1.Pod) bool) bool {
	return slices.ContainsFunc(e.Cluster.Pods, func(p corev1.Pod) bool { return UsedBy(&p, c) && matches(&p) })
}

// IsDown reports whether a node has stopped responding, even if Kubernetes has not noticed that yet.
func IsDown(e Evidence, n *corev1.Node) bool {
	return nodefacts.Unreachable(n) || e.Failover.Silent[n.Name]
}

// DownMachines returns the names of the nodes that are down, and of the servers that do not respond.
func DownMachines(e Evidence) sets.Set[string] {
	down := sets.New[string]()
	for i := range e.Cluster.Nodes {
		if n := &e.Cluster.Nodes[i]; IsDown(e, n) {
			down.Insert(n.Name)
		}
	}
	for _, c := range e.Servers {
		if !c.Responds() {
			down.Insert(c.Node)
		}
	}
	return down
}

// EnforcesPolicies reports whether kelp does. Another CNI plugin may ignore them, or have more kinds.
func (e Evidence) EnforcesPolicies() bool {
	return e.Config.Network.Backend != config.BackendNone && !e.Config.Disabled(names.NetworkPolicy)
}

// Graph returns the graph of the objects.
func (e Evidence) Graph() *references.Graph {
	if e.graph != nil {
		return e.graph
	}
	cluster := e.Cluster
	return references.NewGraph(&cluster)
}

// Indexed returns evidence that builds its Graph only once. Its objects must not change any more.
func (e Evidence) Indexed() Evidence {
	e.graph = e.Graph()
	return e
}

// OwnerOf returns the workload of a pod.
func (e Evidence) OwnerOf(p *corev1.Pod) objects.Name { return e.Graph().OwnerOf(p) }

// IsSilenced reports whether the owner of a workload, a site or their namespace wants no alerts about it.
func (e Evidence) IsSilenced(name objects.Name) bool {
	graph := e.Graph()
	return slices.ContainsFunc([]objects.Name{name, {Kind: "Namespace", Name: name.Namespace}}, func(name objects.Name) bool {
		n := graph.Node(name)
		return n != nil && objects.Silenced(n)
	})
}
