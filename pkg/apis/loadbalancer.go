package apis

import corev1 "k8s.io/api/core/v1"

// ServiceLBClass is the loadBalancerClass that selects kelp's load balancer by name.
const ServiceLBClass = "kelp.io/servicelb"

// SelectsServiceLB reports whether a Service has the type LoadBalancer, and asks for no other load balancer than kelp's.
func SelectsServiceLB(s *corev1.Service) bool {
	class := s.Spec.LoadBalancerClass
	return s.Spec.Type == corev1.ServiceTypeLoadBalancer && (class == nil || *class == ServiceLBClass)
}
