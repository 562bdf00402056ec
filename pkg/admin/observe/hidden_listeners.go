package observe

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/preflight"
)

// HiddenListener is a process of the host whose connections go to a Service instead.
type HiddenListener struct {
	preflight.Listener
	Service *corev1.Service
}

func observeHiddenListeners(c objects.Cluster, node string) (found []HiddenListener) {
	listeners, _ := preflight.Listeners(func(l preflight.Listener) bool { return HiddenBy(c, node, l) != nil }) // the checks of the machine report the error
	for _, l := range listeners {
		found = append(found, HiddenListener{l, HiddenBy(c, node, l)})
	}
	return found
}

// HiddenBy returns the Service that has the port of a listener on an address of its node, or nil.
func HiddenBy(c objects.Cluster, node string, l preflight.Listener) *corev1.Service {
	own := slices.IndexFunc(c.Nodes, func(n corev1.Node) bool { return n.Name == node })
	if own < 0 {
		return nil
	}
	samePort := func(p corev1.ServicePort) bool {
		return p.Protocol == corev1.ProtocolTCP && p.Port == int32(l.Address.Port())
	}
	sameAddress := func(in corev1.LoadBalancerIngress) bool {
		listens := l.Address.Addr().IsUnspecified() || l.Address.Addr().String() == in.IP
		return listens && slices.ContainsFunc(c.Nodes[own].Status.Addresses, func(a corev1.NodeAddress) bool { return a.Address == in.IP })
	}
	for i := range c.Services {
		s := &c.Services[i]
		if !slices.ContainsFunc(s.Spec.Ports, samePort) || !slices.ContainsFunc(s.Status.LoadBalancer.Ingress, sameAddress) {
			continue
		}
		onHost := func(p corev1.Pod) bool {
			return p.Spec.HostNetwork && p.Namespace == s.Namespace && objects.Serves(s, p.Labels)
		}
		if mayBeBackend := len(s.Spec.Selector) == 0 || slices.ContainsFunc(c.Pods, onHost); !mayBeBackend {
			return s
		}
	}
	return nil
}
