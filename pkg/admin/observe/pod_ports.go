package observe

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// Target is a port of a pod to which a Service, a probe or a host port connects.
type Target struct {
	Pod *corev1.Pod
	// Port is 0 for a name that the pod does not declare.
	Port     int32
	Protocol corev1.Protocol
	// Families are the IP families that the client uses. Without any, all count.
	Families []corev1.IPFamily
}

// TargetOf returns where a port of a Service leads on a pod.
func TargetOf(s *corev1.Service, port corev1.ServicePort, p *corev1.Pod) Target {
	t := Target{Pod: p, Protocol: cmp.Or(port.Protocol, corev1.ProtocolTCP), Families: s.Spec.IPFamilies}
	t.Port = cmp.Or(port.TargetPort.IntVal, port.Port)
	if port.TargetPort.StrVal != "" {
		t.Port = PortNumber(port.TargetPort, t.Protocol, slices.Concat(p.Spec.Containers, p.Spec.InitContainers)...)
	}
	return t
}

// PortNumber returns the number of a port, or 0 for a name that none of the containers declares.
func PortNumber(port intstr.IntOrString, protocol corev1.Protocol, containers ...corev1.Container) int32 {
	if port.StrVal == "" {
		return port.IntVal
	}
	for _, c := range containers {
		for _, declared := range c.Ports {
			if declared.Name == port.StrVal && cmp.Or(declared.Protocol, corev1.ProtocolTCP) == protocol {
				return declared.ContainerPort
			}
		}
	}
	return 0
}

func (t Target) reaches(address netip.Addr) bool {
	hasFamily := len(t.Families) == 0 || slices.Contains(t.Families, FamilyOf(address))
	return hasFamily && !address.IsLoopback()
}

// FamilyOf returns the IP family of an address.
func FamilyOf(address netip.Addr) corev1.IPFamily {
	if address.Is4() {
		return corev1.IPv4Protocol
	}
	return corev1.IPv6Protocol
}

// PortState compares a target with the sockets of its pod.
type PortState struct {
	Target
	// Accepts is set if a socket accepts the client. Refuses is set if the pod is known to refuse the client.
	Accepts, Refuses bool
	// Open are the ports that the client could reach.
	Open []string
	// Other is the other protocol if the pod listens on the port only with that.
	Other corev1.Protocol
	// misbound is an address that has the right port, but which the client cannot reach.
	misbound netip.Addr
}

// ComparePort returns the state of a target.
func (e Evidence) ComparePort(t Target) PortState {
	state := PortState{Target: t}
	sockets := e.Sockets[t.Pod.UID]
	addresses, isObserved := map[corev1.Protocol][]netip.AddrPort{corev1.ProtocolTCP: sockets.TCP, corev1.ProtocolUDP: sockets.UDP}[t.Protocol]
	for _, a := range addresses {
		port := strconv.Itoa(int(a.Port()))
		isTarget := int32(a.Port()) == t.Port
		switch {
		case t.reaches(a.Addr()):
			state.Accepts = state.Accepts || isTarget
			if !slices.Contains(state.Open, port) {
				state.Open = append(state.Open, port)
			}
		case isTarget && (!state.misbound.IsValid() || !a.Addr().IsLoopback()):
			state.misbound = a.Addr()
		}
	}
	state.Refuses = !state.Accepts && isObserved && sockets.Seen && !mayServeWithoutSocket(t.Pod)
	others, other := sockets.UDP, corev1.ProtocolUDP
	if t.Protocol == corev1.ProtocolUDP {
		others, other = sockets.TCP, corev1.ProtocolTCP
	}
	isTarget := func(a netip.AddrPort) bool { return int32(a.Port()) == t.Port && t.reaches(a.Addr()) }
	if state.Refuses && !state.IsMisbound() && slices.ContainsFunc(others, isTarget) {
		state.Other = other
	}
	return state
}

// IsMisbound reports whether the pod listens on the right port, but on the wrong address.
func (s PortState) IsMisbound() bool { return !s.Accepts && s.misbound.IsValid() }

// Fault says why the pod refuses a client, such as "the Service". The text continues the name of the pod.
func (s PortState) Fault(client string) string {
	switch {
	case s.Port == 0:
		return "has no port with this name"
	case s.misbound.IsLoopback():
		return fmt.Sprintf("listens on port %d, but only on localhost", s.Port)
	case s.misbound.IsValid():
		return fmt.Sprintf("listens on port %d only with %s, but %s uses %s", s.Port, FamilyOf(s.misbound), client, s.Families[0])
	case s.Other != "":
		return fmt.Sprintf("listens on %d/%s, and %s uses %s", s.Port, s.Other, client, s.Protocol)
	case s.Pod.Spec.HostNetwork: // the open ports may be those of other programs on its node
		return "does not listen on that port"
	case len(s.Open) > 0:
		return "listens only on " + issue.FirstNames(s.Open)
	}
	return "does not listen on any " + string(s.Protocol) + " port that other pods can reach"
}

// Rebind returns the advice for a pod that listens on the wrong address.
func (s PortState) Rebind() string {
	wildcard := netip.IPv6Unspecified()
	if s.reaches(netip.IPv4Unspecified()) {
		wildcard = netip.IPv4Unspecified()
	}
	return "configure the application to listen on all addresses (" + wildcard.String() + ")"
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
