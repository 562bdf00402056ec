package observe

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Workloads with names of their own.
const (
	dnsWorkload     = "the cluster DNS"
	GatewayWorkload = "the gateway"
)

// What a pod waits for if nothing replaces it. Each continues "until".
const (
	UntilLost    = "you run kelp node lost"
	untilCreated = "you create the pod again"
	untilFits    = "another node fits"
)

// UnreachableTaint is what Kubernetes gives a node that sends no heartbeats.
var UnreachableTaint = corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}

// PlacedPod is a pod, and what happens to it when its node fails.
type PlacedPod struct {
	Name, Workload string
	Ready, Deleted bool
	Claims         []string
	Until          string        // empty if it needs no person
	Early          bool          // kelp may replace it before Kubernetes does
	Toleration     time.Duration // after which Kubernetes replaces it
}

// placement indexes the objects that decide whether a pod moves.
type placement struct {
	graph  *references.Graph
	nodes  []*corev1.Node
	owners map[types.UID]failover.Owners // by ReplicaSet
	shared map[string]bool               // claims that several nodes can mount
}

// PlacePods returns the pods by node, without those that only serve their own machine.
func PlacePods(c objects.Cluster) map[string][]PlacedPod {
	index := newPlacement(c)
	byNode := map[string][]PlacedPod{}
	for i := range c.Pods {
		p := &c.Pods[i]
		kind := objects.ControllerOf(p).Kind
		isDaemon := kind == "DaemonSet" && p.Namespace != routing.Namespace
		if p.Spec.NodeName != "" && !podutil.IsPodTerminal(p) && !isDaemon && kind != "Node" {
			byNode[p.Spec.NodeName] = append(byNode[p.Spec.NodeName], index.place(p))
		}
	}
	return byNode
}

func newPlacement(c objects.Cluster) placement {
	x := placement{graph: references.NewGraph(&c), owners: map[types.UID]failover.Owners{}, shared: map[string]bool{}}
	for i := range c.Nodes {
		x.nodes = append(x.nodes, &c.Nodes[i])
	}
	deployments := map[types.UID]*appsv1.Deployment{}
	for i := range c.Deployments {
		deployments[c.Deployments[i].UID] = &c.Deployments[i]
	}
	for i := range c.ReplicaSets {
		set := &c.ReplicaSets[i]
		x.owners[set.UID] = failover.Owners{ReplicaSet: set, Deployment: deployments[objects.ControllerOf(set).UID]}
	}
	for _, pv := range c.Volumes {
		many := slices.Contains(pv.Spec.AccessModes, corev1.ReadWriteMany) || slices.Contains(pv.Spec.AccessModes, corev1.ReadOnlyMany)
		if claim := pv.Spec.ClaimRef; claim != nil && many && pv.Spec.NodeAffinity == nil {
			x.shared[claim.Namespace+"/"+claim.Name] = true
		}
	}
	return x
}

func (x placement) place(p *corev1.Pod) PlacedPod {
	controller := objects.ControllerOf(p)
	owners := x.owners[controller.UID]
	toleration, expires := unreachableToleration(p)
	placed := PlacedPod{
		Name: p.Namespace + "/" + p.Name, Workload: workloadOf(p, x.graph.OwnerOf(p)), Ready: podutil.IsPodReady(p), Deleted: p.DeletionTimestamp != nil,
		Early: failover.WhyPodStays(p, owners, x.nodes) == "", Toleration: toleration, Claims: claimsOfPod(p),
	}
	pinned := owners.ReplicaSet != nil && owners.ReplicaSet.Spec.Template.Spec.NodeName != ""
	replacesTerminating := slices.Contains([]string{"ReplicaSet", "ReplicationController", "Job"}, controller.Kind)
	holdsVolume := slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim != nil && !x.shared[p.Namespace+"/"+v.PersistentVolumeClaim.ClaimName]
	})
	switch {
	case controller.Kind == "":
		placed.Until = untilCreated
	case pinned, !failover.FitsElsewhere(p, x.nodes):
		placed.Until = untilFits
	case !replacesTerminating, holdsVolume, !expires:
		placed.Until = UntilLost
	}
	return placed
}

func workloadOf(p *corev1.Pod, owner objects.Name) string {
	switch {
	case p.Namespace == metav1.NamespaceSystem && p.Labels["k8s-app"] == "kube-dns":
		return dnsWorkload
	case p.Namespace == routing.Namespace:
		return GatewayWorkload
	case owner.Kind == "Pod":
		return PodName(p)
	}
	return owner.String()
}

// unreachableToleration returns how long Kubernetes leaves a pod on an unreachable node. The first
// toleration that matches counts.
func unreachableToleration(p *corev1.Pod) (_ time.Duration, expires bool) {
	for _, t := range p.Spec.Tolerations {
		switch {
		case !t.ToleratesTaint(klog.Background(), &UnreachableTaint, true):
		case t.TolerationSeconds == nil:
			return 0, false
		default:
			return time.Duration(*t.TolerationSeconds) * time.Second, true
		}
	}
	return 0, true
}
