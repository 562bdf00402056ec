package workloads

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/gateway/policy"
)

const (
	// AllowDNS is a JSON rule for the egress of a NetworkPolicy.
	AllowDNS = `{"to":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"kube-system"}},"podSelector":{"matchLabels":{"k8s-app":"kube-dns"}}}],` +
		`"ports":[{"port":53,"protocol":"UDP"},{"port":53,"protocol":"TCP"}]}`
)

// CheckDNSPolicies reports pods whose NetworkPolicies keep them from CoreDNS. That is only a note
// if they may connect to nothing at all, which can be the intent.
func CheckDNSPolicies(e evidence.Evidence) []finding.Finding {
	c := e.Cluster
	dns := slices.IndexFunc(c.Pods, func(p corev1.Pod) bool {
		return p.Namespace == metav1.NamespaceSystem && p.Labels["k8s-app"] == "kube-dns" && p.Status.Phase == corev1.PodRunning
	})
	system := slices.IndexFunc(c.Namespaces, func(n corev1.Namespace) bool { return n.Name == metav1.NamespaceSystem })
	if dns < 0 || system < 0 || !e.EnforcesPolicies() {
		return nil
	}
	mirrored := mirrorDNSRules(c.Policies)
	var found finding.Groups
	for i := range c.Pods {
		p := &c.Pods[i]
		ownDNS := p.Spec.HostNetwork || p.Spec.DNSPolicy == corev1.DNSDefault || p.Spec.DNSPolicy == corev1.DNSNone
		active := p.Status.Phase == corev1.PodRunning || p.Status.Phase == corev1.PodPending
		policies := mirrored[p.Namespace]
		denying := policy.Flow{From: &c.Pods[dns], To: p, FromNamespace: c.Namespaces[system].Labels}.DeniedBy(policies)
		if ownDNS || !active || len(denying) == 0 {
			continue
		}
		cause := fmt.Sprintf("NetworkPolicy %s/%s allows no egress to port 53/udp of the pods of CoreDNS", p.Namespace, strings.Join(denying, ", "))
		f := finding.NewWarning(finding.SubjectDNS, evidence.PodName(p)+" cannot reach the cluster DNS", cause, suggest.Kubectl(p, "describe", "networkpolicy", denying[0]), "if it needs DNS, add this rule to spec.egress: "+AllowDNS)
		allowsOthers := func(o networkingv1.NetworkPolicy) bool {
			return slices.Contains(denying, o.Name) && len(o.Spec.Egress) > 0
		}
		if !slices.ContainsFunc(policies, allowsOthers) {
			f.Level = finding.Note
		}
		found.Add(cause, f.Shows(finding.DNSBlocked(owner(p))))
	}
	return found.Findings()
}

// mirrorDNSRules returns the egress policies by namespace, with their rules for the port of DNS as ingress
// rules. Peers match alike in both directions, so policy.Flow can evaluate them.
func mirrorDNSRules(policies []networkingv1.NetworkPolicy) map[string][]networkingv1.NetworkPolicy {
	mirrored := map[string][]networkingv1.NetworkPolicy{}
	for _, p := range policies {
		if !slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeEgress) {
			continue
		}
		p.Spec.PolicyTypes, p.Spec.Ingress = nil, nil
		for _, rule := range p.Spec.Egress {
			if len(rule.Ports) == 0 || slices.ContainsFunc(rule.Ports, coversDNS) {
				p.Spec.Ingress = append(p.Spec.Ingress, networkingv1.NetworkPolicyIngressRule{From: rule.To})
			}
		}
		mirrored[p.Namespace] = append(mirrored[p.Namespace], p)
	}
	return mirrored
}

func coversDNS(p networkingv1.NetworkPolicyPort) bool {
	switch {
	case ptr.Deref(p.Protocol, corev1.ProtocolTCP) != corev1.ProtocolUDP:
		return false
	case p.Port == nil || p.Port.Type == intstr.String: // CoreDNS has no other UDP port to name
		return true
	}
	return p.Port.IntVal <= evidence.DNSPort && evidence.DNSPort <= ptr.Deref(p.EndPort, p.Port.IntVal)
}
