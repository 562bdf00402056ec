package doctor

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/gateway/policy"
)

// mysqlPort is never tried: MySQL blocks a host after 100 connections without a handshake.
const mysqlPort = 3306

// observeServices connects to the endpoints of Services. Only the doctor does so: servers
// for SSH or mail may ban an address that connects as often as kelp status --watch would.
func observeServices(ctx context.Context, e Evidence) map[objects.Endpoint]bool {
	if e.Config.Components.DisableAgent { // only nodes reach pods
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, trafficTimeout)
	defer cancel()
	x := backendsOf(e)
	var all []objects.Backend
	for i := range e.Cluster.Services {
		all = append(all, objects.Backend{Endpoints: x.doubtfulEndpoints(&e.Cluster.Services[i])})
	}
	return refusingEndpoints(ctx, e.Config.Network.ClusterCIDRs, []objects.Website{{Backends: all}})
}

// doubtfulEndpoints returns all ports of a Service on its ready pods, or nil if connections cannot show
// that it is broken. Headless Services often have a port only because the API once required it.
func (x *backends) doubtfulEndpoints(s *corev1.Service) (list []objects.Endpoint) {
	if s.Spec.ClusterIP == corev1.ClusterIPNone || s.Spec.Type == corev1.ServiceTypeExternalName {
		return nil
	}
	for _, p := range x.pods[s.Namespace] {
		if !serves(s, p.Labels) || !podutil.IsPodReady(p) || p.DeletionTimestamp != nil {
			continue
		}
		if x.Now.Sub(podutil.GetPodReadyCondition(p.Status).LastTransitionTime.Time) < readyDelay {
			return nil // without a probe, a pod is ready before it listens
		}
		for _, port := range s.Spec.Ports {
			number := portNumber(p, port.TargetPort)
			if port.Protocol != corev1.ProtocolTCP || number == mysqlPort {
				return nil
			}
			list = append(list, objects.Endpoint{Pod: p.Name, IP: p.Status.PodIP, Port: number, Ready: true})
		}
	}
	return list
}

// portNumber returns 0 for a name that the pod does not declare.
func portNumber(p *corev1.Pod, target intstr.IntOrString) int32 {
	for _, declared := range policy.TCPPorts(p) {
		if target.Type == intstr.String && declared.Name == target.StrVal {
			return declared.ContainerPort
		}
	}
	return target.IntVal
}

// checkClosedServices reports Services of which no port works on any pod. Charts often declare some
// ports that are not in use. The check of a site covers its backends.
func checkClosedServices(e Evidence) []Finding {
	e.Traffic.Refused = e.RefusedBehindServices
	x, ofSite := backendsOf(e), map[string]bool{}
	for _, w := range e.Cluster.Websites {
		for _, b := range w.Backends {
			ofSite[b.Namespace+"/"+b.Service] = true
		}
	}
	mayWork := func(to objects.Endpoint) bool { return to.Port != 0 && !e.Traffic.Refused[to] }
	var found groups
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		name, tried := s.Namespace+"/"+s.Name, x.doubtfulEndpoints(s)
		if ofSite[name] || len(tried) == 0 || slices.ContainsFunc(tried, mayWork) {
			continue
		}
		for _, f := range x.checkPort(s, s.Spec.Ports[0].Name, named(x.pods[s.Namespace], tried[0].Pod), tried[0]) {
			f.Level, f.Text = Warning, "Service "+name+" refuses connections"
			found.add(name, f)
		}
	}
	return found.findings()
}
