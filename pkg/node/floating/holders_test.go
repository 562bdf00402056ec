package floating

import (
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestReadyNodesClaimOnlyTheirOwnAddresses(t *testing.T) {
	t.Parallel()
	node := func(name, holder string, ready corev1.ConditionStatus) (n corev1.Node) {
		r := Report{Ranges: []netip.Prefix{netip.PrefixFrom(simulatedIP, 32)}}.withHeld(name, []Status{{Address: simulatedIP, Node: holder}})
		n.Name, n.Annotations = name, map[string]string{reportAnnotation: r.text()}
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}
		return n
	}
	nodes := []corev1.Node{node("a", "a", "True"), node("b", "a", "True"), node("dead", "dead", "Unknown"), node("server", "", "True")}
	got := claimants(simulatedIP, map[string]Report{"server": {Held: []netip.Addr{simulatedIP}}}, nodes)
	if !slices.Equal(got, []string{"a", "server"}) {
		t.Errorf("the claimants are %v", got)
	}
}
