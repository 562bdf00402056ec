package doctor

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// flow is a TCP connection between two pods.
type flow struct {
	from, to      *corev1.Pod
	fromNamespace map[string]string // its labels
	port          int32
}

// deniedBy returns the names of the policies that isolate the target, unless one of them admits the flow.
func (f flow) deniedBy(policies []networkingv1.NetworkPolicy) (names []string) {
	for _, p := range policies {
		if p.Namespace != f.to.Namespace || !slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeIngress) || !selects(&p.Spec.PodSelector, f.to.Labels) {
			continue
		}
		if slices.ContainsFunc(p.Spec.Ingress, f.fitsRule) {
			return nil
		}
		names = append(names, p.Name)
	}
	return names
}

func (f flow) fitsRule(rule networkingv1.NetworkPolicyIngressRule) bool {
	peer := len(rule.From) == 0 || slices.ContainsFunc(rule.From, f.fitsPeer)
	port := len(rule.Ports) == 0 || slices.ContainsFunc(rule.Ports, f.fitsPort)
	return peer && port
}

func (f flow) fitsPeer(peer networkingv1.NetworkPolicyPeer) bool {
	if block := peer.IPBlock; block != nil {
		return f.comesFrom(block.CIDR) && !slices.ContainsFunc(block.Except, f.comesFrom)
	}
	if peer.NamespaceSelector == nil && f.from.Namespace != f.to.Namespace {
		return false
	}
	return selects(peer.NamespaceSelector, f.fromNamespace) && selects(peer.PodSelector, f.from.Labels)
}

func (f flow) comesFrom(cidr string) bool {
	network, _ := netip.ParsePrefix(cidr) // an invalid one contains nothing
	return slices.ContainsFunc(f.from.Status.PodIPs, func(ip corev1.PodIP) bool {
		address, err := netip.ParseAddr(ip.IP)
		return err == nil && network.Contains(address)
	})
}

func (f flow) fitsPort(p networkingv1.NetworkPolicyPort) bool {
	switch {
	case ptr.Deref(p.Protocol, corev1.ProtocolTCP) != corev1.ProtocolTCP:
		return false
	case p.Port == nil:
		return true
	case p.Port.Type == intstr.String:
		return slices.ContainsFunc(tcpPorts(f.to), func(c corev1.ContainerPort) bool { return c.Name == p.Port.StrVal && c.ContainerPort == f.port })
	}
	return p.Port.IntVal <= f.port && f.port <= ptr.Deref(p.EndPort, p.Port.IntVal)
}

// selects reports whether a selector matches labels. Nil matches all.
func selects(s *metav1.LabelSelector, set labels.Set) bool {
	if s == nil {
		return true
	}
	parsed, err := metav1.LabelSelectorAsSelector(s)
	return err == nil && parsed.Matches(set)
}

func tcpPorts(p *corev1.Pod) (ports []corev1.ContainerPort) {
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		ports = append(ports, c.Ports...)
	}
	return slices.DeleteFunc(ports, func(c corev1.ContainerPort) bool { return c.Protocol != corev1.ProtocolTCP })
}

// admitGateway returns the command that opens one port of the pods of a Service to the gateway.
func admitGateway(s *corev1.Service, pod *corev1.Pod, port int32) string {
	target := s.Spec.Selector
	if len(target) == 0 {
		target = pod.Labels
	}
	selector, _ := json.Marshal(target) // never fails for strings
	policy := fmt.Sprintf(`{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"gateway-to-%s-%d"},`+
		`"spec":{"podSelector":{"matchLabels":%s},"ingress":[{"ports":[{"port":%d}],"from":[{"namespaceSelector":{"matchLabels":{%q:%q}}}]}]}}`,
		s.Name, port, selector, port, corev1.LabelMetadataName, routing.Namespace)
	return command("echo", policy) + " | " + kubectl(s, "create", "-f", "-")
}
