package evidence

import (
	"context"
	"time"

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
	pods := e.PodsByNamespace()
	var all []objects.Backend
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		all = append(all, objects.Backend{Endpoints: DoubtfulEndpoints(s, pods[s.Namespace], e.Now)})
	}
	return refusingEndpoints(ctx, e.Config.Network.ClusterCIDRs, []objects.Website{{Backends: all}})
}

// DoubtfulEndpoints returns all ports of a Service on its ready pods, or nil if connections cannot show
// that it is broken. Headless Services often have a port only because the API once required it.
func DoubtfulEndpoints(s *corev1.Service, pods []*corev1.Pod, now time.Time) (list []objects.Endpoint) {
	if s.Spec.ClusterIP == corev1.ClusterIPNone || s.Spec.Type == corev1.ServiceTypeExternalName {
		return nil
	}
	for _, p := range pods {
		if !Serves(s, p.Labels) || !podutil.IsPodReady(p) || p.DeletionTimestamp != nil {
			continue
		}
		if now.Sub(podutil.GetPodReadyCondition(p.Status).LastTransitionTime.Time) < ReadyDelay {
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
