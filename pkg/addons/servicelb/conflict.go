package servicelb

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/config"
)

const (
	// reasonTaken is the reason of the condition and the event of a Service with a conflict.
	reasonTaken = "PortTaken"
	// ReasonNoAddress is the reason if a Service requests an address of its own, and there is none.
	ReasonNoAddress = "NoFreeAddress"
	// reasonShared is the reason if the floating address of a Service can be on a node without its pods.
	reasonShared = "AddressShared"
	// mostNodes is the maximum number of node names in a message.
	mostNodes = 3
)

// conflict is a port that a Service cannot have.
type conflict struct {
	port Port   // zero if the Service has no address for another reason
	why  string // completes the sentence "port 80/TCP …"
	node string // empty for all nodes
}

// message returns a description of the conflicts with the fix, or "".
func message(conflicts []conflict) string {
	if len(conflicts) == 0 {
		return ""
	}
	if conflicts[0].port.Number == 0 {
		return conflicts[0].why
	}
	return describePorts(conflicts) + ". Choose another port, or free this one: the service then gets the address"
}

// message returns a description of the conflicts with the fix, or "". If the Service has no address, it
// starts with the address that the Service requests.
func (d decision) message() string {
	switch {
	case len(d.conflicts) == 0 || len(d.addresses) > 0:
		return message(d.conflicts)
	case len(d.refused) > 0:
		addresses := strings.Join(config.Texts(d.refused), " and ")
		return "the service requests " + addresses + " of network.loadBalancerAddresses, but " + message(d.conflicts)
	case d.sharesPorts:
		return "services with the same value in the annotation " + OwnAddress + " share an address, and there " +
			describePorts(d.conflicts) + ". Choose another value, such as the name of the service"
	case d.ignored != "" && d.conflicts[0].port.Number != 0:
		return d.ignored + ". It cannot use the addresses of the nodes, because " + describePorts(d.conflicts)
	}
	return message(d.conflicts)
}

// NeedsFreeAddress reports whether one more address in the pool would resolve the conflict of a Service that
// requests no specific address. kelp's own ports are reserved at all addresses.
func NeedsFreeAddress(s *corev1.Service, conflict *metav1.Condition) bool {
	if s.Annotations[OwnAddress] != "" {
		return conflict.Reason == ReasonNoAddress
	}
	return !strings.Contains(conflict.Message, usedBy+"kelp (")
}

// describePorts returns who has the ports of the conflicts.
func describePorts(conflicts []conflict) string {
	var reasons []string
	nodes := map[string][]string{}
	for _, c := range conflicts {
		reason := fmt.Sprintf("port %s %s", c.port, c.why)
		if !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
		if c.node != "" {
			nodes[reason] = append(nodes[reason], c.node)
		}
	}
	slices.Sort(reasons)
	for i, reason := range reasons {
		reasons[i] += onNodes(nodes[reason])
	}
	return strings.Join(reasons, "; ")
}

func onNodes(names []string) string {
	slices.Sort(names)
	names = slices.Compact(names)
	switch n := len(names); {
	case n == 0:
		return ""
	case n == 1:
		return " on node " + names[0]
	case n <= mostNodes:
		return " on nodes " + strings.Join(names, ", ")
	default:
		return fmt.Sprintf(" on nodes %s and %d others", strings.Join(names[:mostNodes], ", "), n-mostNodes)
	}
}

// statusOf returns the new status of a Service, and the message of a new conflict.
func statusOf(s *corev1.Service, d decision) (status corev1.ServiceStatus, newConflict string) {
	status = *s.Status.DeepCopy()
	ports := make([]corev1.PortStatus, 0, len(s.Spec.Ports))
	for _, p := range portsOf(s) {
		ports = append(ports, corev1.PortStatus{Port: p.Number, Protocol: p.Protocol})
	}
	if !sameIngress(status.LoadBalancer.Ingress, d.addresses, ports) {
		status.LoadBalancer.Ingress = nil
		for _, a := range d.addresses {
			status.LoadBalancer.Ingress = append(status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{IP: a, Ports: ports})
		}
	}
	setIgnoredRequest(&status, d.ignored)
	setReserved(&status, d.reserved)
	setWaited(&status, d.waited)
	text, reason := d.message(), reasonTaken
	switch {
	case d.unserved:
		reason = reasonShared
	case text != "" && d.conflicts[0].port.Number == 0:
		reason = ReasonNoAddress
	}
	old := meta.FindStatusCondition(status.Conditions, corev1.LoadBalancerPortsError)
	switch {
	case text != "":
		meta.SetStatusCondition(&status.Conditions, metav1.Condition{
			Type: corev1.LoadBalancerPortsError, Status: metav1.ConditionTrue, Reason: reason, Message: text, ObservedGeneration: s.Generation,
		})
		if old == nil || old.Message != text {
			newConflict = text
		}
	case old != nil && slices.Contains([]string{reasonTaken, ReasonNoAddress, reasonShared}, old.Reason):
		meta.RemoveStatusCondition(&status.Conditions, corev1.LoadBalancerPortsError)
	}
	return status, newConflict
}

// sameIngress reports whether a status has these addresses and ports. It ignores other fields,
// which the API server sets.
func sameIngress(ingress []corev1.LoadBalancerIngress, addresses []string, ports []corev1.PortStatus) bool {
	return slices.EqualFunc(ingress, addresses, func(i corev1.LoadBalancerIngress, address string) bool {
		return i.IP == address && slices.Equal(i.Ports, ports)
	})
}
