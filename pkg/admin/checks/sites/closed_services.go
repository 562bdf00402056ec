package sites

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// CheckClosedServices reports the Services without a verdict of which no port works on any pod. The check of a site
// covers its backends. A headless Service may exist only to give pods their names.
func CheckClosedServices(e observe.Evidence) (list []issue.Issue) {
	x := backendsOf(e)
	judged := observe.JudgedServices(x.Evidence)
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		list = append(list, x.checkCustomService(s)...)
		isJudged := slices.Contains(judged, s) && !lacksAddress(s)
		if !observe.HasBackends(s) || isHeadless(s) || isJudged {
			continue
		}
		ready := x.pods.ReadyPodsOf(s)
		if len(ready) > 0 && x.stateOfPorts(s, ready) == issue.Failing && !x.failsSite(s) {
			list = append(list, x.describeClosed(s, ready[0]))
		}
		if policies := x.isolatingPolicies(s, ready); len(policies) > 0 && s.Namespace != routing.Namespace {
			list = append(list, describeIsolated(s, policies))
		}
	}
	return list
}

// stateOfPorts judges a Service by the sockets of its ready pods. One open port is enough, because charts
// often declare ports that are not in use.
func (x *backends) stateOfPorts(s *corev1.Service, ready []*corev1.Pod) issue.State {
	var states []issue.State
	for _, p := range ready {
		for _, port := range s.Spec.Ports {
			states = append(states, x.stateOfPort(s, p, port))
		}
	}
	for _, state := range []issue.State{issue.Ready, issue.Unchecked, issue.Starting} {
		if slices.Contains(states, state) {
			return state
		}
	}
	return issue.Failing
}

func (x *backends) stateOfPort(s *corev1.Service, p *corev1.Pod, port corev1.ServicePort) issue.State {
	state := x.ComparePort(observe.TargetOf(s, port, p))
	switch {
	case isHeadless(s) && len(state.Open) > 0: // its clients may connect to any port
		return issue.Ready
	case state.Port == 0 && !isHeadless(s): // the Service has no endpoint for the pod
		return issue.Failing
	case state.Accepts:
		return issue.Ready
	case !state.Refuses:
		return issue.Unchecked
	case x.Now.Sub(lastStart(p)) < observe.ReadyDelay: // without a probe, a pod is ready before it listens
		return issue.Starting
	}
	return issue.Failing
}

func isHeadless(s *corev1.Service) bool { return s.Spec.ClusterIP == corev1.ClusterIPNone }

func protocolOf(p corev1.Protocol) corev1.Protocol { return cmp.Or(p, corev1.ProtocolTCP) }

// lastStart returns when a ready pod has become ready, or has last started a container.
func lastStart(p *corev1.Pod) time.Time {
	last := podutil.GetPodReadyCondition(p.Status).LastTransitionTime.Time
	for _, s := range p.Status.ContainerStatuses {
		if s.State.Running != nil && s.State.Running.StartedAt.After(last) {
			last = s.State.Running.StartedAt.Time
		}
	}
	return last
}

// describeClosed says why a pod refuses the connections of a Service. It is only a warning, because nothing
// shows that a client needs the Service.
func (x *backends) describeClosed(s *corev1.Service, p *corev1.Pod) issue.Issue {
	logs := suggest.Kubectl(p, "logs", p.Name)
	f := refusal(s, "", logs).WithLogsOf(p)
	for _, port := range s.Spec.Ports {
		state := x.ComparePort(observe.TargetOf(s, port, p))
		f.Cause = "pod " + p.Name + " " + state.Fault("the Service")
		switch {
		case state.IsMisbound():
			f.Next = []string{state.Rebind(), logs}
			return f
		case state.Other != "":
			f.Next = []string{fmt.Sprintf("set protocol: %s for port %d of the Service", state.Other, port.Port)}
			return f
		}
	}
	port := s.Spec.Ports[0]
	state := x.ComparePort(observe.TargetOf(s, port, p))
	f.Cause = fmt.Sprintf("its targetPort is %s, but pod %s %s", port.TargetPort.String(), p.Name, state.Fault("the Service"))
	f.Next = append(f.Next, correctTargetPort(s, 0, p, state.Port))
	return f
}

// refusal returns the issue about a Service that refuses connections.
func refusal(s *corev1.Service, cause string, next ...string) issue.Issue {
	name := objects.NameOf(references.Service, s)
	f := issue.NewWarning(issue.SubjectServices, name.String()+" refuses connections", cause, next...)
	return f.On(issue.Service, name).Shows(issue.Refuses(s.Namespace, s.Name))
}
