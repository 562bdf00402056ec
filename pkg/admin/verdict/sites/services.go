package sites

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/workloads"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
)

// judgedServices returns the Services that clients outside the cluster use, and those that the pods of a
// site name in their variables. The verdict of a site covers its backends and the gateway.
func (x *backends) judgedServices() (list []*corev1.Service) {
	needed := sets.New[string]()
	for _, w := range x.Cluster.Websites {
		for _, b := range w.Backends {
			if len(b.Endpoints) == 0 {
				continue
			}
			if p := named(x.pods[b.Namespace], b.Endpoints[0].Pod); p != nil {
				needed.Insert(workloads.NamedServices(p)...)
			}
		}
	}
	for i := range x.Cluster.Services {
		s := &x.Cluster.Services[i]
		isPublic := s.Spec.Type == corev1.ServiceTypeLoadBalancer || s.Spec.Type == corev1.ServiceTypeNodePort
		isWanted := isPublic || needed.Has(s.Namespace+"/"+s.Name)
		if isWanted && evidence.HasBackends(s) && s.Namespace != routing.Namespace {
			list = append(list, s)
		}
	}
	return list
}

// PodsOfJudgedServices returns the pods whose sockets JudgeServices needs.
func PodsOfJudgedServices(e evidence.Evidence) (list []*corev1.Pod) {
	x := backendsOf(e)
	for _, s := range x.judgedServices() {
		list = append(list, evidence.ReadyPodsOf(s, x.pods[s.Namespace])...)
	}
	return list
}

// NeedsSockets reports whether the sockets in the evidence omit a pod of a Service that gets a verdict, or
// show such a Service without a pod that listens.
func NeedsSockets(e evidence.Evidence) bool {
	x := backendsOf(e)
	for _, s := range x.judgedServices() {
		ready := evidence.ReadyPodsOf(s, x.pods[s.Namespace])
		for _, p := range ready {
			if _, wasAsked := e.Sockets[p.UID]; !wasAsked {
				return true
			}
		}
		if state := x.stateOfPorts(s, ready); len(ready) > 0 && state != verdict.Ready && state != verdict.Unchecked {
			return true
		}
	}
	return false
}

// UnansweredServices returns the IDs of the Services with a pod whose node has not said where it listens.
func UnansweredServices(e evidence.Evidence) (ids []string) {
	x := backendsOf(e)
	for _, s := range x.judgedServices() {
		ready := evidence.ReadyPodsOf(s, x.pods[s.Namespace])
		isUnanswered := slices.ContainsFunc(ready, func(p *corev1.Pod) bool { return e.Sockets[p.UID].Unanswered })
		if isUnanswered && x.stateOfPorts(s, ready) != verdict.Ready {
			ids = append(ids, newServiceVerdict(s).ID())
		}
	}
	return ids
}

// JudgeServices returns the verdicts about Services, given those about workloads. A Service without pods
// gets none, because an application can be stopped on purpose.
func JudgeServices(e evidence.Evidence, ofWorkloads verdict.List) (list verdict.List) {
	failing := sets.New[string]()
	for _, v := range ofWorkloads {
		if v.State == verdict.Failing {
			failing.Insert(v.ID())
		}
	}
	x := backendsOf(e)
	for _, s := range x.judgedServices() {
		var pods []*corev1.Pod
		for _, p := range x.pods[s.Namespace] {
			if evidence.Serves(s, p.Labels) && !podutil.IsPodTerminal(p) {
				pods = append(pods, p)
			}
		}
		if len(pods) > 0 {
			list = append(list, x.judgeService(s, pods, failing))
		}
	}
	return list
}

func newServiceVerdict(s *corev1.Service) verdict.Verdict {
	return verdict.Verdict{Category: verdict.Service, Kind: "Service", Namespace: s.Namespace, Name: s.Name, Silenced: objects.Silenced(s)}
}

func (x *backends) judgeService(s *corev1.Service, pods []*corev1.Pod, failingWorkloads sets.Set[string]) verdict.Verdict {
	v := newServiceVerdict(s)
	v.Silenced = v.Silenced || slices.ContainsFunc(pods, func(p *corev1.Pod) bool { return objects.Silenced(p) })
	name := fmt.Sprintf("Service %s/%s", s.Namespace, s.Name)
	ready := evidence.ReadyPodsOf(s, pods)
	broken := slices.IndexFunc(pods, func(p *corev1.Pod) bool { return failingWorkloads.Has(workloads.IDOfPod(p)) })
	var unserved string
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		unserved, _ = unservedService(x.Evidence, s)
	}
	switch {
	case x.Lacks("pods"):
		v.State = verdict.Unchecked
	case len(ready) == 0 && broken >= 0: // the workload has the alert
		v.State = verdict.Failing
		v.Redundant = true
		v.Findings = []finding.Finding{{Level: finding.Warning, Cause: name + " is down: " + x.whyNotReady(s, pods[broken])}}
	case len(ready) == 0:
		v.State = verdict.Starting
	case unserved != "":
		v.State = verdict.Failing
		v.Raise(verdict.ServiceDown, health.Warning, name+" has no address: "+unserved, "kelp doctor")
	default:
		v.State = x.stateOfPorts(s, ready)
		if v.State == verdict.Failing {
			v.Raise(verdict.ServiceDown, health.Warning, x.describeClosed(s, ready[0]).Line(), "kelp doctor")
			v.Redundant = x.failsSite(s)
			v.Silenced = v.Silenced || v.Redundant
		}
	}
	return v
}

// failsSite reports whether a site is known to fail, because a port of the Service is closed on its pods.
func (x *backends) failsSite(s *corev1.Service) bool {
	isClosed := func(to objects.Endpoint) bool { return to.Ready && (to.Port == 0 || x.Traffic.Refused[to]) }
	for _, w := range x.Cluster.Websites {
		for _, b := range w.Backends {
			if b.Namespace == s.Namespace && b.Service == s.Name && slices.ContainsFunc(b.Endpoints, isClosed) {
				return true
			}
		}
	}
	return false
}
