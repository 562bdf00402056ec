package failover

import (
	"slices"
	"time"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	resourcehelper "k8s.io/component-helpers/resource"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	deploymentutil "k8s.io/kubernetes/pkg/controller/deployment/util"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

const (
	// calmTime is how long pods must exist, and a node must be ready, before a replica moves.
	calmTime = time.Minute
	// The pause between two moves for one ReplicaSet grows fourfold between these limits.
	firstMovePause, longestMovePause = 10 * time.Minute, 24 * time.Hour
	// safeToEvict is the annotation with which a pod forbids the cluster autoscaler to move it.
	safeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict"
)

// placement is where the pods of a cluster are.
type placement struct {
	pods      int
	sets      map[types.UID]replicas
	requested map[string]corev1.ResourceList // by node
}

// replicas are the pods of a ReplicaSet.
type replicas struct {
	count   int
	node    string        // "" unless all are on it
	unready bool          // one of them is starting, failing or stopping
	waiting []*corev1.Pod // those that are starting or failing
	readyOn []string      // the nodes of the others
	newest  types.NamespacedName
	created time.Time // of the newest
}

func (p *placement) add(pod *corev1.Pod) {
	p.pods++
	if podutil.IsPodTerminal(pod) {
		return
	}
	p.addRequests(pod)
	if controllerName(pod, "ReplicaSet") == "" {
		return
	}
	set := metav1.GetControllerOf(pod).UID
	r, known := p.sets[set]
	if !known {
		r.node = pod.Spec.NodeName
	} else if r.node != pod.Spec.NodeName {
		r.node = ""
	}
	r.count++
	r.unready = r.unready || pod.DeletionTimestamp != nil || !podutil.IsPodReady(pod)
	if pod.DeletionTimestamp == nil && !podutil.IsPodReady(pod) {
		r.waiting = append(r.waiting, pod.DeepCopy()) // which keeps no page of the list in memory
	}
	if podutil.IsPodReady(pod) {
		r.readyOn = append(r.readyOn, pod.Spec.NodeName)
	}
	if pod.CreationTimestamp.After(r.created) {
		r.newest, r.created = types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}, pod.CreationTimestamp.Time
	}
	p.sets[set] = r
}

func requestsOf(pod *corev1.Pod) corev1.ResourceList {
	requests := resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{})
	requests[corev1.ResourcePods] = resource.MustParse("1")
	return requests
}

// crowded reports whether several replicas have settled on one node.
func (r replicas) crowded(now time.Time) bool {
	return r.count > 1 && r.node != "" && !r.unready && now.Sub(r.created) >= calmTime
}

// maySpread reports whether a pod is stateless, is not meant to be where it is, and can be spared now.
func maySpread(pod *corev1.Pod, owners Owners) bool {
	d := owners.Deployment
	switch {
	case d == nil, !owners.control(pod), d.Spec.Paused, d.Status.AvailableReplicas < 2, !deploymentutil.DeploymentComplete(d, &d.Status):
		return false
	case slices.ContainsFunc(pod.Spec.Volumes, holdsData), slices.ContainsFunc(pod.Spec.Volumes, isScratchOnDisk), len(pod.Spec.ResourceClaims) > 0:
		return false
	case d.Spec.Template.Spec.NodeName != "", pod.Annotations[safeToEvict] == "false":
		return false
	}
	return pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAffinity == nil
}

// addRequests adds the requests of a pod to the sum for its node. Upstream's quota.Add does the same, but its
// package imports the API server's admission.
func (p *placement) addRequests(pod *corev1.Pod) {
	node := pod.Spec.NodeName
	if p.requested[node] == nil {
		p.requested[node] = corev1.ResourceList{}
	}
	for name, quantity := range requestsOf(pod) {
		sum := p.requested[node][name]
		sum.Add(quantity)
		p.requested[node][name] = sum
	}
}

// isScratchOnDisk reports whether a volume is one whose data kubectl drain does not discard by default.
func isScratchOnDisk(v corev1.Volume) bool {
	return v.EmptyDir != nil && v.EmptyDir.Medium == corev1.StorageMediumDefault
}

// fits reports whether a pod that runs on the node from would also run on the node to.
func (p *placement) fits(pod *corev1.Pod, from, to *corev1.Node) bool {
	// Its images may have only one architecture.
	if !couldTake(to, pod) || to.Labels[corev1.LabelArchStable] != from.Labels[corev1.LabelArchStable] {
		return false
	}
	for name, needed := range requestsOf(pod) {
		if needed.IsZero() {
			continue
		}
		needed.Add(p.requested[to.Name][name])
		if needed.Cmp(to.Status.Allocatable[name]) > 0 {
			return false
		}
	}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if c.ImagePullPolicy == corev1.PullNever && !hasImage(to, c.Image) {
			return false
		}
	}
	return true
}

func hasImage(n *corev1.Node, image string) bool {
	name, err := reference.ParseDockerRef(image)
	return err == nil && slices.ContainsFunc(n.Status.Images, func(i corev1.ContainerImage) bool { return slices.Contains(i.Names, name.String()) })
}

// moves is the stored record of a ReplicaSet whose pods were moved.
type moves struct {
	Count int       `json:"count"`
	Last  time.Time `json:"last"`
	// From is the node of the evicted pod, until its replacement is ready, which should be before Deadline.
	From     string    `json:"from,omitempty"`
	Deadline time.Time `json:"deadline,omitzero"`
	// Failures stay until a replica is ready on their node, or the ReplicaSet has none.
	Failures []failure `json:"failures,omitempty"`
}

// allow reports whether another move, for the sake of a ready node, cannot be part of a loop. If the
// scheduler has put the last replacement back, only a node that has become ready since is a reason.
func (m moves) allow(r replicas, to *corev1.Node, now time.Time) bool {
	ready := nodefacts.Readiness(to)
	switch {
	case now.Sub(ready.LastTransitionTime.Time) < calmTime:
		return false
	case m.Count == 0:
		return true
	case now.Sub(m.Last) < m.pause():
		return false
	}
	return r.created.Sub(m.Last) > calmTime || ready.LastTransitionTime.After(m.Last)
}

func (m moves) pause() time.Duration {
	pause := firstMovePause
	for range m.Count - 1 {
		pause = min(4*pause, longestMovePause)
	}
	return pause
}
