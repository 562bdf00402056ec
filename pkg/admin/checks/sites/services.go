package sites

import (
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/health"
)

// CheckServices judges the Services that clients outside the cluster or a site need. The Service of a workload
// without pods gets no verdict, because an application can be stopped on purpose.
func CheckServices(e observe.Evidence) (list []issue.Issue) {
	x := backendsOf(e)
	ofWorkloads := sync.OnceValue(func() issue.Verdicts { return issue.Judge(workloads.Check(e)) })
	isDown := func(p *corev1.Pod) bool {
		owner := x.OwnerOf(p)
		return slices.ContainsFunc(ofWorkloads(), func(v issue.Verdict) bool { return v.State == issue.Failing && v.Object() == owner })
	}
	for _, s := range observe.JudgedServices(e) {
		name := objects.NameOf(references.Service, s)
		pods := slices.DeleteFunc(x.pods.SelectedBy(s), podutil.IsPodTerminal)
		var f issue.Issue
		switch {
		case len(pods) > 0:
			f = x.judgeService(s, pods, isDown)
		case x.selectsNothing(s): // Check says so, with advice
			f = serviceDown(describeEmpty(s), len(x.backendsWith(s)) > 0).Unprinted()
		default:
			continue
		}
		f.Silenced = objects.Silenced(s) || e.IsSilenced(name) || slices.ContainsFunc(pods, func(p *corev1.Pod) bool {
			return objects.Silenced(p) || e.IsSilenced(x.OwnerOf(p))
		})
		list = append(list, f.On(issue.Service, name))
		awaitsPod := f.State == issue.Starting || f.CausedBy.Name != ""
		awaitsNode := f.State != issue.Ready && slices.ContainsFunc(pods, func(p *corev1.Pod) bool { return e.Sockets[p.UID].Unanswered })
		isOpen := awaitsPod || awaitsNode
		if isOpen && !f.Silenced {
			list = append(list, issue.Undecided(issue.ServiceDown, name.ID()))
		}
	}
	return list
}

// serviceDown returns the issue of a failing Service with an alert, unless a site has that.
func serviceDown(f issue.Issue, failsSite bool) issue.Issue {
	f = f.Makes(issue.Failing, "")
	if failsSite {
		f.Redundant = true
		return f.Unprinted()
	}
	return f.Raise(issue.ServiceDown, health.Warning, f.Summary, "kelp doctor")
}

func lacksAddress(s *corev1.Service) bool {
	return s.Spec.Type == corev1.ServiceTypeLoadBalancer && len(s.Status.LoadBalancer.Ingress) == 0
}

func (x *backends) judgeService(s *corev1.Service, pods []*corev1.Pod, isDown func(*corev1.Pod) bool) issue.Issue {
	name := objects.NameOf(references.Service, s)
	f := issue.Has(issue.Service, name, issue.Starting)
	ready := x.pods.ReadyPodsOf(s)
	if len(ready) == 0 {
		if i := slices.IndexFunc(pods, isDown); i >= 0 { // the workload has the alert
			f.Summary = name.String() + " is down: " + x.whyNotReady(s, pods[i])
			f.State = issue.Failing
			f.Redundant = true
			f.CausedBy = x.OwnerOf(pods[i])
		}
		return f
	}
	if lacksAddress(s) {
		if cause, _ := unservedService(x.Evidence, s); cause != "" { // CheckServed says so, with advice
			f.Summary = name.String() + " has no address: " + cause
			return serviceDown(f, false)
		}
		return f
	}
	if policies := x.isolatingPolicies(s, ready); len(policies) > 0 {
		return serviceDown(describeIsolated(s, policies).On(issue.Service, name), false)
	}
	f.State = x.stateOfPorts(s, ready)
	if f.State == issue.Failing {
		return serviceDown(x.describeClosed(s, ready[0]), x.failsSite(s))
	}
	return f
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
