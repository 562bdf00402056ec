package sites

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/gateway/policy"
)

// isolatingPolicies returns the NetworkPolicies that keep all clients outside the cluster from a Service of the
// type LoadBalancer. A NodePort may be meant for a proxy on the node, which policies always admit. The
// controller of another class may connect from a pod.
func (x *backends) isolatingPolicies(s *corev1.Service, ready []*corev1.Pod) (policies []string) {
	hasOtherClass := s.Spec.LoadBalancerClass != nil && *s.Spec.LoadBalancerClass != servicelb.Class
	if s.Spec.Type != corev1.ServiceTypeLoadBalancer || hasOtherClass || !x.EnforcesPolicies() {
		return nil
	}
	for _, p := range ready {
		for _, port := range s.Spec.Ports {
			if x.stateOfPort(s, p, port) == issue.Failing {
				continue
			}
			flow := policy.Flow{To: p, Port: observe.TargetOf(s, port, p).Port, Protocol: port.Protocol}
			denying := flow.DeniedBy(x.Cluster.Policies)
			if len(denying) == 0 || p.Spec.HostNetwork {
				return nil
			}
			policies = append(policies, denying...)
		}
	}
	slices.Sort(policies)
	return slices.Compact(policies)
}

func describeIsolated(s *corev1.Service, policies []string) issue.Issue {
	return issue.NewWarning(issue.SubjectServices,
		fmt.Sprintf("Service %s/%s refuses connections from outside the cluster", s.Namespace, s.Name),
		fmt.Sprintf("NetworkPolicy %s/%s does not admit them", s.Namespace, strings.Join(policies, ", ")),
		suggest.Kubectl(s, "describe", "networkpolicy", policies[0]),
		"add an ingress rule for the targetPort of the Service, with an ipBlock for the addresses of its clients",
	)
}
