package sites

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func (x *backends) slicesOf(s *corev1.Service) []discoveryv1.EndpointSlice {
	return x.slices[s.Namespace+"/"+s.Name]
}

func listSlices(s *corev1.Service) string {
	return suggest.Kubectl(s, "get", "endpointslices", "-l", discoveryv1.LabelServiceName+"="+s.Name)
}

// usesCustomSlices reports whether only EndpointSlices of a user or an operator give a Service addresses. These
// also apply to a Service whose selector matches no pod.
func (x *backends) usesCustomSlices(s *corev1.Service) bool {
	if s.Spec.Type == corev1.ServiceTypeExternalName || x.Lacks("routes") {
		return false
	}
	return len(s.Spec.Selector) == 0 || len(x.slicesOf(s)) > 0 && x.firstPodOf(s) == nil
}

// checkCustomBackend returns why the custom EndpointSlices of a Service give the gateway no address for a port.
func (x *backends) checkCustomBackend(s *corev1.Service, portName string) []issue.Issue {
	fault, advice := x.faultOfSlices(s, corev1.ServicePort{Name: portName})
	if fault == "" { // the gateway does not use endpoints that terminate
		return []issue.Issue{x.withoutEndpoints(s)}
	}
	cause := "the Service " + s.Namespace + "/" + s.Name + " " + fault
	f := issue.NewWarning(issue.SubjectServices, answers503, cause, advice, listSlices(s))
	if objects.ReadyEndpoints(x.slicesOf(s)...) > 0 { // so nobody has stopped the backend on purpose
		f.Level = issue.Problem
	}
	return []issue.Issue{f}
}

// checkCustomService reports a Service whose custom EndpointSlices give none of its ports an address. The check
// of a site covers its backends, and other checks cover the Services of the cluster itself.
func (x *backends) checkCustomService(s *corev1.Service) []issue.Issue {
	isOfCluster := s.Namespace == routing.Namespace || s.Namespace == metav1.NamespaceDefault && s.Name == "kubernetes"
	isInScope := len(s.Spec.Ports) > 0 && !isHeadless(s) && !isOfCluster && observe.OverdueObject(x.Evidence, s)
	if !isInScope || !x.usesCustomSlices(s) || len(x.backendsWith(s)) > 0 {
		return nil
	}
	var fault, advice string
	for _, port := range slices.Backward(s.Spec.Ports) {
		if fault, advice = x.faultOfSlices(s, port); fault == "" {
			return nil
		}
	}
	f := refusal(s, "the Service "+fault, advice, listSlices(s))
	if len(x.slicesOf(s)) == 0 && objects.ControllerOf(s).Kind != "" { // its operator has no pod for that role
		f.Level = issue.Note
	}
	return []issue.Issue{f}
}

// faultOfSlices returns why a port of a Service gets no address from its custom EndpointSlices, or "". The fault
// completes a sentence about the Service. Kubernetes matches ports by name and protocol, and not by number.
func (x *backends) faultOfSlices(s *corev1.Service, port corev1.ServicePort) (fault, advice string) {
	wanted := describePort(port.Name, port.Protocol)
	var offered []string
	var hasNames, hasAddresses bool
	for _, slice := range x.slicesOf(s) {
		switch {
		case objects.ReadyEndpoints(slice) == 0:
		case slice.AddressType == discoveryv1.AddressTypeFQDN:
			hasNames = true
		default:
			hasAddresses = true
			for _, p := range slice.Ports {
				if p.Port != nil {
					offered = append(offered, describePort(ptr.Deref(p.Name, ""), ptr.Deref(p.Protocol, "")))
				}
			}
		}
	}
	slices.Sort(offered)
	const matchPorts = "give the port the same name and protocol in the Service and in its EndpointSlice or Endpoints"
	switch {
	case slices.Contains(offered, wanted):
		return "", ""
	case len(offered) > 0:
		return "has " + wanted + ", but its EndpointSlices have only " + issue.FirstNames(slices.Compact(offered)), matchPorts
	case hasAddresses:
		return "has " + wanted + ", but its EndpointSlices have no port number", matchPorts
	case hasNames:
		return "has only EndpointSlices with the addressType FQDN, which get no connections", "use IP addresses, or a Service of the type ExternalName"
	case len(x.slicesOf(s)) > 0:
		return "has no ready address in its EndpointSlices", "add an address, or check the controller that manages them"
	}
	return "has no selector and no EndpointSlice", "add a selector, or an EndpointSlice with the label " + discoveryv1.LabelServiceName + "=" + s.Name +
		"; if an operator or a Git controller should create it, check that controller"
}

func describePort(name string, protocol corev1.Protocol) string {
	if name == "" {
		return fmt.Sprintf("a %s port without a name", protocolOf(protocol))
	}
	return fmt.Sprintf("the %s port %q", protocolOf(protocol), name)
}
