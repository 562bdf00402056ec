package apis

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// ServiceLBClass is the loadBalancerClass that selects kelp's load balancer by name.
const ServiceLBClass = "kelp.io/servicelb"

// SelectsServiceLB reports whether a Service has the type LoadBalancer, and asks for no other load balancer than kelp's.
func SelectsServiceLB(s *corev1.Service) bool {
	class := s.Spec.LoadBalancerClass
	return s.Spec.Type == corev1.ServiceTypeLoadBalancer && (class == nil || *class == ServiceLBClass)
}

// SourceRanges returns the clients to which a Service limits its load balancer, or nothing if it admits all. The
// annotation is the older form of the field.
func SourceRanges(s *corev1.Service) []string {
	if len(s.Spec.LoadBalancerSourceRanges) > 0 {
		return s.Spec.LoadBalancerSourceRanges
	}
	return strings.Fields(strings.ReplaceAll(s.Annotations[corev1.AnnotationLoadBalancerSourceRangesKey], ",", " "))
}
