package sites

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
)

// UnansweredServices returns the IDs of the Services for which it is still open whether they refuse
// connections: their pods start or fail, or a node has not said where a pod listens.
func UnansweredServices(e observe.Evidence, verdicts issue.Verdicts) (ids []string) {
	for _, v := range verdicts.Of(issue.Service) {
		awaitsPod := v.State == issue.Starting || v.Redundant
		if awaitsPod && !v.Silenced {
			ids = append(ids, v.ID())
		}
	}
	x := backendsOf(e)
	for _, s := range observe.JudgedServices(x.Evidence) {
		ready := x.pods.ReadyPodsOf(s)
		isUnanswered := slices.ContainsFunc(ready, func(p *corev1.Pod) bool { return e.Sockets[p.UID].Unanswered })
		if isUnanswered && x.stateOfPorts(s, ready) != issue.Ready {
			ids = append(ids, newServiceVerdict(s).ID())
		}
	}
	return ids
}

// JudgeServices returns the verdicts about Services, given those about workloads. The Service of a workload
// without pods gets none, because an application can be stopped on purpose.
func JudgeServices(e observe.Evidence, ofWorkloads issue.Verdicts) (list issue.Verdicts) {
	byID := map[string]issue.Verdict{}
	for _, v := range ofWorkloads {
		byID[v.ID()] = v
	}
	x := backendsOf(e)
	for _, s := range observe.JudgedServices(x.Evidence) {
		var pods []*corev1.Pod
		for _, p := range x.pods.SelectedBy(s) {
			if !podutil.IsPodTerminal(p) {
				pods = append(pods, p)
			}
		}
		switch {
		case len(pods) > 0:
			list = append(list, x.judgeService(s, pods, byID))
		case x.selectsNothing(s):
			list = append(list, x.judgeEmptyService(s))
		}
	}
	return list
}

func newServiceVerdict(s *corev1.Service) issue.Verdict {
	return issue.Verdict{Category: issue.Service, Kind: "Service", Namespace: s.Namespace, Name: s.Name, Silenced: objects.Silenced(s)}
}

// judgeEmptyService returns the verdict about a Service that selects nothing. If it is the backend of a site,
// that site has the alert.
func (x *backends) judgeEmptyService(s *corev1.Service) issue.Verdict {
	v := newServiceVerdict(s)
	v.State = issue.Failing
	v.Raise(issue.ServiceDown, health.Warning, describeEmpty(s).Line(), "kelp doctor")
	v.Redundant = len(x.backendsWith(s)) > 0
	v.Silenced = v.Silenced || v.Redundant
	return v
}

func (x *backends) judgeService(s *corev1.Service, pods []*corev1.Pod, ofWorkloads map[string]issue.Verdict) issue.Verdict {
	v := newServiceVerdict(s)
	for _, p := range pods {
		v.Silenced = v.Silenced || objects.Silenced(p) || ofWorkloads[x.OwnerOf(p).ID()].Silenced
	}
	name := fmt.Sprintf("Service %s/%s", s.Namespace, s.Name)
	ready := x.pods.ReadyPodsOf(s)
	broken := slices.IndexFunc(pods, func(p *corev1.Pod) bool { return ofWorkloads[x.OwnerOf(p).ID()].State == issue.Failing })
	isolating := x.isolatingPolicies(s, ready)
	lacksAddress := s.Spec.Type == corev1.ServiceTypeLoadBalancer && len(s.Status.LoadBalancer.Ingress) == 0
	var unserved string
	if lacksAddress {
		unserved, _ = unservedService(x.Evidence, s)
	}
	switch {
	case x.Lacks("pods"):
		v.State = issue.Unchecked
	case len(ready) == 0 && broken >= 0: // the workload has the alert
		v.State = issue.Failing
		v.Redundant = true
		v.Findings = []issue.Issue{{Level: issue.Warning, Cause: name + " is down: " + x.whyNotReady(s, pods[broken])}}
	case len(ready) == 0:
		v.State = issue.Starting
	case unserved != "":
		v.State = issue.Failing
		v.Raise(issue.ServiceDown, health.Warning, name+" has no address: "+unserved, "kelp doctor")
	case lacksAddress:
		v.State = issue.Starting
	case len(isolating) > 0:
		v.State = issue.Failing
		v.Raise(issue.ServiceDown, health.Warning, describeIsolated(s, isolating).Line(), "kelp doctor")
	default:
		v.State = x.stateOfPorts(s, ready)
		if v.State == issue.Failing {
			v.Raise(issue.ServiceDown, health.Warning, x.describeClosed(s, ready[0]).Line(), "kelp doctor")
			v.Redundant = x.failsSite(s)
			v.Silenced = v.Silenced || v.Redundant
		}
	}
	return v
}

// failsSite reports whether a site is known to fail, because a port of the Service is closed on its pods.
func (x *backends) failsSite(s *corev1.Service) bool {
	isClosed := func(to objects.Endpoint) bool { return to.Ready && (to.Port == 0 || x.Traffic.Refused[to]) }
	for _, b := range x.backendsWith(s) {
		if slices.ContainsFunc(b.Endpoints, isClosed) {
			return true
		}
	}
	return false
}

// backendsWith returns the backends of sites that use a Service.
func (x *backends) backendsWith(s *corev1.Service) (list []objects.Backend) {
	for _, w := range x.Cluster.Websites {
		for _, b := range w.Backends {
			if b.Namespace == s.Namespace && b.Service == s.Name {
				list = append(list, b)
			}
		}
	}
	return list
}
