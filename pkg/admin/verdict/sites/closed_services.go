package sites

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
)

// CheckClosedServices reports all Services of which no port works on any pod, also those without a verdict.
// The check of a site covers its backends.
func CheckClosedServices(e evidence.Evidence) (list []finding.Finding) {
	x := backendsOf(e)
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		if !evidence.HasBackends(s) {
			continue
		}
		ready := evidence.ReadyPodsOf(s, x.pods[s.Namespace])
		if len(ready) > 0 && x.stateOfPorts(s, ready) == verdict.Failing && !x.failsSite(s) {
			list = append(list, x.describeClosed(s, ready[0]))
		}
	}
	return list
}

// stateOfPorts judges a Service by the sockets of its ready pods. One open port is enough, because charts
// often declare ports that are not in use.
func (x *backends) stateOfPorts(s *corev1.Service, ready []*corev1.Pod) verdict.State {
	var states []verdict.State
	for _, p := range ready {
		for _, port := range s.Spec.Ports {
			states = append(states, x.stateOfPort(p, port))
		}
	}
	for _, state := range []verdict.State{verdict.Ready, verdict.Unchecked, verdict.Starting} {
		if slices.Contains(states, state) {
			return state
		}
	}
	return verdict.Failing
}

func (x *backends) stateOfPort(p *corev1.Pod, port corev1.ServicePort) verdict.State {
	number := targetPort(p, port)
	addresses, isKnown := x.socketsFor(p, port)
	isReachable := func(a netip.AddrPort) bool { return int32(a.Port()) == number && !a.Addr().IsLoopback() }
	switch {
	case number == 0: // the Service has no endpoint for the pod
		return verdict.Failing
	case slices.ContainsFunc(addresses, isReachable):
		return verdict.Ready
	case !isKnown || mayServeWithoutSocket(p):
		return verdict.Unchecked
	case x.Now.Sub(lastStart(p)) < evidence.ReadyDelay: // without a probe, a pod is ready before it listens
		return verdict.Starting
	}
	return verdict.Failing
}

// socketsFor returns the sockets of a pod with the protocol of a port.
func (x *backends) socketsFor(p *corev1.Pod, port corev1.ServicePort) (_ []netip.AddrPort, isKnown bool) {
	sockets := x.Sockets[p.UID]
	switch protocolOf(port.Protocol) {
	case corev1.ProtocolTCP:
		return sockets.TCP, sockets.Seen
	case corev1.ProtocolUDP:
		return sockets.UDP, sockets.Seen
	}
	return nil, false
}

func protocolOf(p corev1.Protocol) corev1.Protocol { return cmp.Or(p, corev1.ProtocolTCP) }

// targetPort returns the number of a port on a pod, or 0 for a name that the pod does not declare.
func targetPort(p *corev1.Pod, port corev1.ServicePort) int32 {
	if port.TargetPort.StrVal == "" {
		return cmp.Or(port.TargetPort.IntVal, port.Port)
	}
	for _, c := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) {
		for _, declared := range c.Ports {
			if declared.Name == port.TargetPort.StrVal && protocolOf(declared.Protocol) == protocolOf(port.Protocol) {
				return declared.ContainerPort
			}
		}
	}
	return 0
}

// mayServeWithoutSocket reports whether a pod may forward packets itself, as gateways to VPNs and virtual
// machines do, or may have a network stack of its own.
func mayServeWithoutSocket(p *corev1.Pod) bool {
	if p.Spec.RuntimeClassName != nil || p.Labels["kubevirt.io"] == "virt-launcher" {
		return true
	}
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		security := c.SecurityContext
		if security == nil {
			continue
		}
		if security.Privileged != nil && *security.Privileged {
			return true
		}
		if security.Capabilities != nil && slices.ContainsFunc(security.Capabilities.Add, changesNetwork) {
			return true
		}
	}
	return false
}

func changesNetwork(c corev1.Capability) bool {
	return c == "NET_ADMIN" || c == "CAP_NET_ADMIN" || c == "ALL"
}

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
func (x *backends) describeClosed(s *corev1.Service, p *corev1.Pod) finding.Finding {
	text := fmt.Sprintf("Service %s/%s refuses connections", s.Namespace, s.Name)
	logs := suggest.Kubectl(p, "logs", p.Name)
	f := finding.NewWarning(finding.SubjectServices, text, "", logs).WithLogsOf(p).Shows(finding.ServiceDown(s.Namespace, s.Name))
	for _, port := range s.Spec.Ports {
		number := targetPort(p, port)
		addresses, _ := x.socketsFor(p, port)
		if slices.ContainsFunc(addresses, func(a netip.AddrPort) bool { return int32(a.Port()) == number }) {
			f.Cause = fmt.Sprintf("pod %s listens on port %d, but only on localhost", p.Name, number)
			f.Next = []string{"configure the application to listen on all addresses (0.0.0.0)", logs}
			return f
		}
	}
	port := s.Spec.Ports[0]
	number := targetPort(p, port)
	open := x.openPorts(p, port)
	f.Cause = fmt.Sprintf("its targetPort is %s, but pod %s ", port.TargetPort.String(), p.Name)
	switch {
	case number == 0:
		f.Cause += "has no port with this name"
	case len(open) > 0:
		f.Cause += "listens only on " + finding.FirstNames(open)
	default:
		f.Cause += "does not listen on any " + string(protocolOf(port.Protocol)) + " port that other pods can reach"
	}
	f.Next = append(f.Next, correctTargetPort(s, 0, p, number))
	return f
}

// openPorts returns the ports on which other pods reach a pod with the protocol of a port.
func (x *backends) openPorts(p *corev1.Pod, like corev1.ServicePort) (ports []string) {
	addresses, _ := x.socketsFor(p, like)
	for _, a := range addresses {
		port := strconv.Itoa(int(a.Port()))
		if !a.Addr().IsLoopback() && !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	return ports
}
