package containers

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// compareServices returns the closed ports of Services that also have an open port. A Service without any has
// a warning. Charts often declare unused ports, so the pod must listen on something that no Service reaches.
func (x cluster) compareServices(p *corev1.Pod) (list []difference) {
	if !x.hasSettled(p) {
		return nil
	}
	services := x.services[p]
	var served []string
	for _, s := range services {
		for _, port := range s.Spec.Ports {
			served = append(served, strconv.Itoa(int(observe.TargetOf(s, port, p).Port)))
		}
	}
	for _, s := range services {
		if s.Spec.ClusterIP != corev1.ClusterIPNone { // its clients may connect to any port
			list = append(list, x.compareService(s, p, served)...)
		}
	}
	return list
}

func (x cluster) compareService(s *corev1.Service, p *corev1.Pod, served []string) (list []difference) {
	hasOpenPort := false
	for _, port := range s.Spec.Ports {
		state := x.ComparePort(observe.TargetOf(s, port, p))
		hasOpenPort = hasOpenPort || state.Accepts
		hasUnservedPort := !p.Spec.HostNetwork && slices.ContainsFunc(state.Open, func(open string) bool { return !slices.Contains(served, open) })
		if !state.Refuses || !state.IsMisbound() && !hasUnservedPort {
			continue
		}
		list = append(list, difference{
			topic:    fmt.Sprint("service ", s.Name, " ", port.Port),
			headline: fmt.Sprintf("refuses the connections to port %d of Service %s", port.Port, s.Name),
			fault:    fmt.Sprintf("the targetPort is %s, but the pod %s", port.TargetPort.String(), state.Fault("the Service")),
			advice:   adviceForPort(state, "targetPort"),
		})
	}
	if !hasOpenPort {
		return nil
	}
	return list
}

func (x cluster) compareHostPorts(p *corev1.Pod) (list []difference) {
	if !x.hasSettled(p) || p.Spec.HostNetwork {
		return nil
	}
	for _, c := range p.Spec.Containers {
		for _, port := range c.Ports {
			state := x.ComparePort(observe.Target{Pod: p, Port: port.ContainerPort, Protocol: cmp.Or(port.Protocol, corev1.ProtocolTCP)})
			if port.HostPort == 0 || !state.Refuses {
				continue
			}
			list = append(list, difference{
				topic:    fmt.Sprint("host port ", port.HostPort, port.Protocol),
				headline: fmt.Sprintf("refuses the connections to its hostPort %d", port.HostPort),
				fault:    fmt.Sprintf("the containerPort is %d, but the pod %s", port.ContainerPort, state.Fault("the node")),
				advice:   adviceForPort(state, "containerPort"),
			})
		}
	}
	return list
}

func adviceForPort(state observe.PortState, field string) []string {
	if state.IsMisbound() {
		return []string{state.Rebind()}
	}
	return []string{"if clients need this port, set its " + field + " to the port of the application"}
}

// hasSettled reports whether a pod is ready, and has had the time to open its ports.
func (x cluster) hasSettled(p *corev1.Pod) bool {
	for _, s := range p.Status.ContainerStatuses {
		if s.State.Running == nil || x.Now.Sub(s.State.Running.StartedAt.Time) < observe.ReadyDelay {
			return false
		}
	}
	return podutil.IsPodReady(p)
}
