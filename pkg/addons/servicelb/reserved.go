package servicelb

import (
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/config"
)

// conditionReserved is the condition that records the addresses of a Service during a conflict. Its message
// is the list of these addresses. They cannot stay in status.loadBalancer, because kube-proxy would then
// forward the contested port to this Service.
const conditionReserved = "kelp.io/AddressReserved"

func setReserved(status *corev1.ServiceStatus, addresses []netip.Addr) {
	if len(addresses) == 0 {
		meta.RemoveStatusCondition(&status.Conditions, conditionReserved)
		return
	}
	meta.SetStatusCondition(&status.Conditions, metav1.Condition{
		Type:    conditionReserved,
		Status:  metav1.ConditionTrue,
		Reason:  "WaitingForPorts",
		Message: strings.Join(config.Texts(addresses), " "),
	})
}

// owned returns the addresses of the pool that a Service has, or that are reserved for it.
func (p *pool) owned(s *corev1.Service) []netip.Addr {
	condition := meta.FindStatusCondition(s.Status.Conditions, conditionReserved)
	if condition == nil || len(s.Status.LoadBalancer.Ingress) > 0 {
		return p.assigned(s)
	}
	var reserved []netip.Addr
	for text := range strings.FieldsSeq(condition.Message) {
		a, err := netip.ParseAddr(text)
		if err != nil || !p.contains(a) {
			continue
		}
		// The condition stays while a Service has another type, and the address is free during that time.
		if group, isGiven := p.given[a]; !isGiven || group == groupKey(s, familyOf(a)) {
			reserved = append(reserved, a)
		}
	}
	return reserved
}
