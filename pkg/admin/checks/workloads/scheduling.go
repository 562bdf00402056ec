package workloads

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
)

// checkUnscheduled reports why a pod has no node.
func checkUnscheduled(e observe.Evidence, p *corev1.Pod) (issue.Issue, string) {
	if f, found := checkStranded(e, p); found {
		return f, "stranded"
	}
	text := observe.PodName(p) + " is Pending: it has no node"
	i := slices.IndexFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodScheduled })
	switch {
	case i >= 0 && p.Status.Conditions[i].Reason == corev1.PodReasonSchedulingGated:
		return issue.NewWarning(issue.SubjectPods, text, "it has scheduling gates", suggest.Describe("pod", p)), "gated"
	case i < 0 && e.Now.Sub(p.CreationTimestamp.Time) < podGracePeriod:
		return issue.Issue{}, ""
	case i < 0 && provisioning(e, p):
		cause, next := claimCause(e, p, "")
		return issue.NewProblem(issue.SubjectPods, text, cause, next, suggest.Describe("pod", p)), "volume"
	case i < 0 && p.Spec.SchedulerName != corev1.DefaultSchedulerName:
		return issue.NewProblem(issue.SubjectPods, text, fmt.Sprintf("it requests the scheduler %q, which did not process it", p.Spec.SchedulerName), suggest.Describe("pod", p)), "scheduler"
	case i < 0:
		return issue.NewProblem(issue.SubjectPods, text, "the scheduler did not process it", suggest.ComponentStatus(names.Scheduler), suggest.ComponentLog(e, names.Scheduler)), "scheduler"
	}
	cause, next := schedulingCause(e, p, p.Status.Conditions[i].Message)
	return issue.NewProblem(issue.SubjectPods, text, cause, append(next, suggest.Describe("pod", p))...), unschedulableKind + cause
}

var countAndReason = regexp.MustCompile(`^(\d+) (.+)$`)

// schedulingCause translates a message of the scheduler, such as
//
//	0/3 nodes are available: 1 Insufficient cpu, 2 node(s) were unschedulable. preemption: …
func schedulingCause(e observe.Evidence, p *corev1.Pod, message string) (cause string, next []string) {
	_, reasons, found := strings.Cut(message, "are available: ")
	if !found {
		reasons = message
	}
	reasons, _, _ = strings.Cut(reasons, ". preemption:")
	var causes []string
	for _, reason := range strings.Split(strings.TrimSuffix(strings.TrimSpace(reasons), "."), ", ") {
		nodes := "nodes"
		if m := countAndReason.FindStringSubmatch(reason); m != nil {
			nodes, reason = m[1]+" nodes", m[2]
			if m[1] == "1" {
				nodes = "1 node"
			}
		}
		text, fix := schedulingReason(e, p, nodes, reason)
		causes = append(causes, text)
		if fix != "" && !slices.Contains(next, fix) {
			next = append(next, fix)
		}
	}
	return strings.Join(causes, "; "), next
}

// schedulingReason translates one reason of the scheduler, which applies to these nodes. The
// reasons are in pkg/scheduler/framework/plugins of Kubernetes.
func schedulingReason(e observe.Evidence, p *corev1.Pod, nodes, reason string) (text, next string) {
	has := func(part string) bool { return strings.Contains(reason, part) }
	switch {
	case has("Insufficient "):
		name := corev1.ResourceName(strings.TrimPrefix(reason, "Insufficient "))
		text := fmt.Sprintf("insufficient %s on %s (requested %s", name, nodes, requested(p, name))
		if most := largestNode(e, name); most != "" {
			text += ", largest node has " + most
		}
		return text + ")", "request less, or add a node; kelp kubectl describe nodes | grep -A 8 'Allocated resources'"
	case has("untolerated taint") && strings.Contains(untolerated(e, p), "-pressure"):
		return nodes + " with untolerated taints: " + untolerated(e, p), "solve the problem of the node first; its kubelet removes the taint five minutes later"
	case has("untolerated taint"):
		return nodes + " with untolerated taints: " + untolerated(e, p), "remove the taint with kelp kubectl taint node NODE KEY-, or add a toleration"
	case has("were unschedulable"):
		return nodes + " cordoned: " + cordoned(e), "kelp kubectl uncordon NODE"
	case has("node affinity/selector"):
		if cause, next := k3sRoleCause(e, p.Spec); cause != "" {
			return nodes + " excluded: " + cause, next
		}
		return nodes + " excluded by node selector or affinity" + selector(p), "kelp kubectl get nodes --show-labels, then label a node or change the pod"
	case has("unbound immediate PersistentVolumeClaims"), has("persistentvolumeclaim"), has("pvc"), has("torageclass"), has("persistent volumes to bind"):
		return claimCause(e, p, reason)
	case has("no nodes available"):
		return "the cluster has no nodes", "solve the problem of the nodes first"
	case has("Too many pods"):
		return nodes + " at the maximum number of pods", "add a node, or increase maxPods of the kubelet"
	case has("free ports"):
		return nodes + " where the host port is in use", "use another hostPort, or fewer pods"
	case has("anti-affinity"):
		return nodes + " excluded by pod anti-affinity", "add a node, or relax the anti-affinity"
	case has("affinity rules"):
		return nodes + " excluded by pod affinity", "kelp kubectl get pods -A --show-labels"
	case has("topology spread"):
		return nodes + " excluded by topologySpreadConstraints", "add a node, or relax the constraints"
	}
	return strings.TrimPrefix(reason, "node(s) "), ""
}

// requested returns how much of a resource a pod requests.
func requested(p *corev1.Pod, name corev1.ResourceName) string {
	var sum resource.Quantity
	for _, c := range p.Spec.Containers {
		sum.Add(c.Resources.Requests[name])
	}
	for _, c := range p.Spec.InitContainers {
		if q := c.Resources.Requests[name]; q.Cmp(sum) > 0 {
			sum = q
		}
	}
	return readable(sum)
}

// largestNode returns how much of a resource the largest node has, or "" without nodes.
func largestNode(e observe.Evidence, name corev1.ResourceName) string {
	if len(e.Cluster.Nodes) == 0 {
		return ""
	}
	var most resource.Quantity
	for _, n := range e.Cluster.Nodes {
		if q := n.Status.Allocatable[name]; q.Cmp(most) > 0 {
			most = q
		}
	}
	return readable(most)
}

// readable formats a quantity with up to four digits: 23.44Gi for 24581132Ki.
func readable(q resource.Quantity) string {
	if q.Format == resource.BinarySI && q.Value() >= 1<<30 {
		return fmt.Sprintf("%.4gGi", float64(q.Value())/(1<<30))
	}
	return q.String()
}

// untolerated returns the taints that a pod does not tolerate, with their nodes.
func untolerated(e observe.Evidence, p *corev1.Pod) string {
	var list []string
	for _, n := range e.Cluster.Nodes {
		for _, t := range n.Spec.Taints {
			tolerated := slices.ContainsFunc(p.Spec.Tolerations, func(o corev1.Toleration) bool {
				return (o.Key == t.Key || o.Key == "") && (o.Effect == "" || o.Effect == t.Effect) && (o.Operator == corev1.TolerationOpExists || o.Value == t.Value)
			})
			if !tolerated && t.Effect != corev1.TaintEffectPreferNoSchedule {
				list = append(list, t.ToString()+" on "+n.Name)
			}
		}
	}
	return cmp.Or(strings.Join(list, ", "), e.Cluster.Errs["nodes"], "none at the moment")
}

func cordoned(e observe.Evidence) string {
	var list []string
	for _, n := range e.Cluster.Nodes {
		if n.Spec.Unschedulable {
			list = append(list, n.Name)
		}
	}
	return cmp.Or(strings.Join(list, ", "), e.Cluster.Errs["nodes"], "none at the moment")
}

func selector(p *corev1.Pod) string {
	var list []string
	for key, value := range p.Spec.NodeSelector {
		list = append(list, key+"="+value)
	}
	if len(list) == 0 {
		return ""
	}
	slices.Sort(list)
	return ": " + strings.Join(list, ", ")
}

// claimCause returns why a volume of a pod is not available.
func claimCause(e observe.Evidence, p *corev1.Pod, reason string) (text, next string) {
	for _, v := range p.Spec.Volumes {
		if v.PersistentVolumeClaim == nil {
			continue
		}
		name := v.PersistentVolumeClaim.ClaimName
		i := slices.IndexFunc(e.Cluster.Claims, func(c corev1.PersistentVolumeClaim) bool { return c.Namespace == p.Namespace && c.Name == name })
		if i < 0 {
			continue // withMissingObject names it
		}
		if c := &e.Cluster.Claims[i]; c.Status.Phase == corev1.ClaimPending {
			cause, _ := unboundCause(e, c)
			return fmt.Sprintf("PersistentVolumeClaim %s is not bound: %s", name, cause), suggest.Describe("pvc", c)
		}
	}
	return reason, suggest.Kubectl(p, "get", "pvc")
}

// provisioning reports whether the scheduler has selected a node for a pod and waits for a volume.
func provisioning(e observe.Evidence, p *corev1.Pod) bool {
	return slices.ContainsFunc(e.Cluster.Claims, func(c corev1.PersistentVolumeClaim) bool {
		return c.Status.Phase == corev1.ClaimPending && c.Annotations["volume.kubernetes.io/selected-node"] != "" && observe.UsedBy(p, &c)
	})
}
