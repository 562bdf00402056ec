package servicelb

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// conditionWaited is the condition that records the ports for which a Service had to wait. Its message is a
	// list such as "22/TCP=one,two 53/UDP=one". Neither nodes nor those who edit a Service can write its status.
	conditionWaited = "kelp.io/WaitedForPorts"
	// allNodes replaces the names of the nodes if the message would be longer than maxMessage.
	allNodes = "*"
	// maxMessage is the limit of Kubernetes for the message of a condition, in bytes.
	maxMessage = 32 << 10
)

// wait is a port that was in use on a node before a Service got it.
type wait struct {
	port Port
	node string // or allNodes
}

// waits is a set. A process of the node has priority on each of its ports.
type waits map[wait]bool

// waitsOf returns the waits in the status of a Service, without those for ports that it no longer has.
func waitsOf(s *corev1.Service) waits {
	condition := meta.FindStatusCondition(s.Status.Conditions, conditionWaited)
	if condition == nil {
		return nil
	}
	ports := map[string]Port{}
	for _, p := range portsOf(s) {
		ports[p.String()] = p
	}
	found := waits{}
	for entry := range strings.FieldsSeq(condition.Message) {
		name, nodes, _ := strings.Cut(entry, "=")
		port, isCurrent := ports[name]
		if !isCurrent {
			continue
		}
		for node := range strings.SplitSeq(nodes, ",") {
			found[wait{port, node}] = true
		}
	}
	return found
}

// has reports whether a Service had to wait for a port on a node.
func (w waits) has(port Port, node string) bool {
	return w[wait{port, node}] || w[wait{port, allNodes}]
}

// anyOn reports whether a Service had to wait on a node.
func (w waits) anyOn(node string) bool {
	for one := range w {
		if w.has(one.port, node) {
			return true
		}
	}
	return false
}

// yields reports whether a process listens on a port of a node for which a Service had to wait there.
func (v view) yields(waited waits, node string) bool {
	for _, port := range v.listening[node] {
		if waited.has(port, node) {
			return true
		}
	}
	return false
}

// waitsAfter returns the waits of a Service with those of new conflicts, and without those on deleted nodes.
func (v view) waitsAfter(s *corev1.Service, conflicts []conflict) waits {
	before := waitsOf(s)
	if len(before)+len(conflicts) == 0 {
		return nil
	}
	nodes := map[string]*corev1.Node{}
	for _, n := range v.nodes {
		nodes[n.Name] = n
	}
	after := waits{}
	for one := range before {
		if one.node == allNodes || nodes[one.node] != nil {
			after[one] = true
		}
	}
	for _, c := range conflicts {
		// A Service that waits only for a further address of a node had the port before the process.
		n := nodes[c.node]
		if n != nil && !hasInternalAddress(s, n) && !after.has(c.port, c.node) {
			after[wait{c.port, c.node}] = true
		}
	}
	return after
}

// hasInternalAddress reports whether a Service has its ports on a node. Nodes can share an external address.
func hasInternalAddress(s *corev1.Service, n *corev1.Node) bool {
	for _, a := range n.Status.Addresses {
		for _, i := range s.Status.LoadBalancer.Ingress {
			if a.Type == corev1.NodeInternalIP && i.IP == a.Address && covers(i, s) {
				return true
			}
		}
	}
	return false
}

func setWaited(status *corev1.ServiceStatus, waited waits) {
	if len(waited) == 0 {
		meta.RemoveStatusCondition(&status.Conditions, conditionWaited)
		return
	}
	nodes := map[string][]string{}
	for one := range waited {
		nodes[one.port.String()] = append(nodes[one.port.String()], one.node)
	}
	var exact, short []string
	for _, port := range slices.Sorted(maps.Keys(nodes)) {
		slices.Sort(nodes[port])
		exact = append(exact, port+"="+strings.Join(nodes[port], ","))
		short = append(short, port+"="+allNodes)
	}
	text := strings.Join(exact, " ")
	if len(text) > maxMessage {
		text = strings.Join(short, " ")
	}
	meta.SetStatusCondition(&status.Conditions, metav1.Condition{
		Type:    conditionWaited,
		Status:  metav1.ConditionTrue,
		Reason:  "HostHasPriority",
		Message: text,
	})
}
