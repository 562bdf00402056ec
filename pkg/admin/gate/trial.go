package gate

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

// trialMark is a label of the trial's pod, and a readiness gate that nothing sets. So no Service sends visitors
// to the pod, although it has the labels of the gateway, which NetworkPolicies may require.
const trialMark = "kelp.io/trial"

// tryNewGateway starts the new gateway in a pod, adds its answers to a look, and deletes the pod. If there is
// no new gateway, or the cluster allows no such pod, it returns the look as it is.
func (g Gate) tryNewGateway(ctx context.Context, e observe.Evidence, owner apis.Upgrade, look cluster.Look,
	visits []visit) (cluster.Look, error) {
	template, isHeld := heldGateway(e.Cluster.DaemonSets)
	serving := gatewaysOf(e, g.Config.Node.Name)
	if !isHeld || len(serving) == 0 || usesHostPorts(template.Spec) {
		return look, nil
	}
	pod := trialPod(owner, template, serving[0].node)
	defer g.deletePods(ctx, pod)
	last, err := g.startPod(ctx, pod, func(p *corev1.Pod) bool { return areContainersReady(p) || podutil.IsPodTerminal(p) })
	if isRejection(err) {
		return look, nil
	}
	look.IsTrial = true
	look.Rollout = ""
	if err != nil {
		return look, fmt.Errorf("start the new gateway on %s: %w", pod.Spec.NodeName, err)
	}
	if !areContainersReady(last) {
		look.Rollout = fmt.Sprintf("the new gateway does not become ready on %s: %s", pod.Spec.NodeName, whyNotReady(last))
		return look, nil
	}
	answers, err := g.visitAll(ctx, visits, []gatewayPod{gatewayIn(last, e.Config.Network)})
	if err == nil {
		g.repeatFailed(ctx, visits, answers, serving)
	}
	look.Applications = slices.Concat(answers, look.Applications)
	return look, err
}

// repeatFailed sends the requests that have failed in a trial to the gateway that serves the visitors, so that the
// history counts the outages that they notice.
func (g Gate) repeatFailed(ctx context.Context, visits []visit, answers []cluster.Seen, serving []gatewayPod) {
	var failed []visit
	var places []int
	for i, answer := range answers {
		if answer.IsDown {
			failed = append(failed, visits[i])
			places = append(places, i)
		}
	}
	repeated, _ := g.visitAll(ctx, failed, serving) // a request that was not sent shows no outage
	for i, answer := range repeated {
		answers[places[i]].FailsForVisitors = answer.IsDown
	}
}

// heldGateway returns the template of the gateway's pods, and whether its rollout is waiting.
func heldGateway(all []appsv1.DaemonSet) (corev1.PodTemplateSpec, bool) {
	for _, d := range all {
		if d.Namespace != routing.Namespace || d.Name != names.Gateway {
			continue
		}
		isUncounted := d.Status.ObservedGeneration < d.Generation
		hasOldPods := isUncounted || d.Status.UpdatedNumberScheduled < d.Status.CurrentNumberScheduled
		return d.Spec.Template, hasOldPods && d.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType
	}
	return corev1.PodTemplateSpec{}, false
}

// usesHostPorts reports whether a second pod on a node would compete with the pod that serves the visitors.
func usesHostPorts(spec corev1.PodSpec) bool {
	for _, c := range spec.Containers {
		if slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.HostPort != 0 }) {
			return true
		}
	}
	return spec.HostNetwork
}

// trialPod requests no resources, so that it fits on a full node and displaces no other pod.
func trialPod(owner apis.Upgrade, template corev1.PodTemplateSpec, node string) *corev1.Pod {
	pod := &corev1.Pod{
		ObjectMeta: metadataOf(owner, routing.Namespace, labels.Merge(template.Labels, labels.Set{trialMark: "true"})),
		Spec:       *template.Spec.DeepCopy(),
	}
	pod.Annotations = labels.Merge(template.Annotations, pod.Annotations)
	pod.Spec.NodeName = node
	pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	pod.Spec.TerminationGracePeriodSeconds = new(int64(0))
	pod.Spec.ReadinessGates = append(pod.Spec.ReadinessGates, corev1.PodReadinessGate{ConditionType: trialMark})
	for i := range pod.Spec.Containers {
		pod.Spec.Containers[i].Resources = corev1.ResourceRequirements{}
	}
	return pod
}

func areContainersReady(p *corev1.Pod) bool { return podutil.IsContainersReadyConditionTrue(p.Status) }

func whyNotReady(p *corev1.Pod) string {
	for _, c := range p.Status.ContainerStatuses {
		if c.State.Waiting != nil {
			return "its container is in the state " + c.State.Waiting.Reason
		}
	}
	if p.Status.Reason != "" {
		return "its pod has failed with the reason " + p.Status.Reason
	}
	return "it has not passed its probes"
}
