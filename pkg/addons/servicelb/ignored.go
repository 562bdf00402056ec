package servicelb

import (
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// conditionIgnored is the condition of a Service with a request that the pool cannot serve. The
	// Service can still have other addresses.
	conditionIgnored = "kelp.io/AddressRequestIgnored"
	// reasonIgnored is the reason of that condition and of its event.
	reasonIgnored = "AddressRequestIgnored"
)

// IgnoredRequest returns why a Service does not get the address that it requests, with the fix. It
// returns "" if its status reports no such request.
func IgnoredRequest(s *corev1.Service) string {
	condition := meta.FindStatusCondition(s.Status.Conditions, conditionIgnored)
	if condition == nil {
		return ""
	}
	return condition.Message
}

func setIgnoredRequest(status *corev1.ServiceStatus, why string) {
	if why == "" {
		meta.RemoveStatusCondition(&status.Conditions, conditionIgnored)
		return
	}
	meta.SetStatusCondition(&status.Conditions, metav1.Condition{
		Type:    conditionIgnored,
		Status:  metav1.ConditionTrue,
		Reason:  reasonIgnored,
		Message: why,
	})
}

// whyIgnored returns why the pool cannot serve a request of a Service, with the fix, or "". A Service
// gets one address of each IP family.
func (p *pool) whyIgnored(s *corev1.Service) string {
	const orRemove = " and restart kelp on all machines, or remove the request"
	served := map[corev1.IPFamily]netip.Addr{}
	for _, a := range p.requested(s) {
		served[familyOf(a)] = a
	}
	for _, text := range Requests(s) {
		a, err := netip.ParseAddr(text)
		switch {
		case err != nil || !a.IsGlobalUnicast() || a.Zone() != "":
			return fmt.Sprintf("the service requests %.60q, which is not an IP address that clients can reach. "+
				"Request an address of network.loadBalancerAddresses, or remove the request", text)
		case served[familyOf(a)] == a:
		case served[familyOf(a)].IsValid():
			return fmt.Sprintf("the service requests the addresses %s and %s, but gets only one %s address of network.loadBalancerAddresses. "+
				"Remove the request for %s, or create a second service for it", served[familyOf(a)], a, familyOf(a), a)
		case p.view.isOfNode(a):
		case !slices.Contains(s.Spec.IPFamilies, familyOf(a)):
			return fmt.Sprintf("the service requests the address %s, but its ipFamilies do not contain %s. "+
				"Add that family, or request another address of network.loadBalancerAddresses", a, familyOf(a))
		default:
			return fmt.Sprintf("the service requests the address %s, which network.loadBalancerAddresses does not contain. "+
				"Add the address to that setting%s", a, orRemove)
		}
	}
	if s.Annotations[OwnAddress] != "" && len(p.view.addresses) == 0 {
		return "the service requests an address with the annotation " + OwnAddress +
			", but network.loadBalancerAddresses is empty. Add addresses to that setting" + orRemove
	}
	return ""
}

// isOfNode reports whether a node has an address. Services get such an address without the pool.
func (v view) isOfNode(a netip.Addr) bool {
	for _, n := range v.nodes {
		for _, own := range n.Status.Addresses {
			if own.Address == a.String() {
				return true
			}
		}
	}
	return false
}
