package refusals

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/gateway/policy"
	"github.com/kelp-project/kelp/pkg/node/networkpolicy/rejections"
)

// timeSlack allows for times that are rounded to seconds, and for the duration of the requests.
const timeSlack = 10 * time.Second

// connection is a rejection with the pods that had its addresses.
type connection struct {
	rejections.Rejection
	flow policy.Flow
	last time.Time
	// isolated is the pod that the policies select. candidates are all policies of its namespace.
	isolated   *corev1.Pod
	candidates []networkingv1.NetworkPolicy
}

// deniedBy returns the policies that would reject the connection now, if it went to a port.
func (c connection) deniedBy(port int32) []string {
	flow := c.flow
	flow.Port = port
	if c.Direction == rejections.Egress {
		return flow.EgressDeniedBy(c.candidates)
	}
	return flow.DeniedBy(c.candidates)
}

// cluster has the objects that give meaning to addresses.
type cluster struct {
	observe.Evidence
	pods       map[netip.Addr][]*corev1.Pod
	nodes      map[netip.Addr]string
	namespaces map[string]map[string]string
	policies   map[string][]networkingv1.NetworkPolicy
}

func clusterOf(e observe.Evidence) cluster {
	x := cluster{
		Evidence:   e,
		pods:       map[netip.Addr][]*corev1.Pod{},
		nodes:      map[netip.Addr]string{},
		namespaces: namespaceLabels(e),
		policies:   map[string][]networkingv1.NetworkPolicy{},
	}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		for _, ip := range p.Status.PodIPs {
			if address, err := netip.ParseAddr(ip.IP); err == nil && !p.Spec.HostNetwork {
				x.pods[address] = append(x.pods[address], p)
			}
		}
	}
	for _, n := range e.Cluster.Nodes {
		for _, a := range n.Status.Addresses {
			if address, err := netip.ParseAddr(a.Address); err == nil {
				x.nodes[address] = n.Name
			}
		}
	}
	for _, p := range e.Cluster.Policies {
		x.policies[p.Namespace] = append(x.policies[p.Namespace], p)
	}
	return x
}

func namespaceLabels(e observe.Evidence) map[string]map[string]string {
	labels := map[string]map[string]string{}
	for _, n := range e.Cluster.Namespaces {
		labels[n.Name] = n.Labels
	}
	return labels
}

// connections returns the rejections whose ends are known, in a stable order.
func (x cluster) connections() (list []connection) {
	for _, node := range slices.Sorted(maps.Keys(x.Refusals.Rejections)) {
		for _, r := range x.Refusals.Rejections[node] {
			if c, ok := x.resolve(node, r); ok {
				list = append(list, c)
			}
		}
	}
	return list
}

// resolve finds the pods of a rejection. It believes a node only about the policies of its own pods.
func (x cluster) resolve(node string, r rejections.Rejection) (_ connection, ok bool) {
	c := connection{Rejection: r, last: x.Now.Add(-r.Age), candidates: x.policies[r.Namespace]}
	c.flow = policy.Flow{
		From:        x.podAt(r.Client, c.last),
		To:          x.podAt(r.Target.Addr(), c.last),
		FromAddress: r.Client,
		ToAddress:   r.Target.Addr(),
		Port:        int32(r.Target.Port()),
		Protocol:    r.Protocol,
	}
	c.isolated = c.flow.To
	if r.Direction == rejections.Egress {
		c.isolated = c.flow.From
	}
	if c.isolated == nil || c.isolated.Spec.NodeName != node || c.isolated.Namespace != r.Namespace {
		return c, false
	}
	if c.flow.From != nil {
		c.flow.FromNamespace = x.namespaces[c.flow.From.Namespace]
	}
	if c.flow.To != nil {
		c.flow.ToNamespace = x.namespaces[c.flow.To.Namespace]
	}
	// The checks of kelp itself connect from nodes. Other addresses in the pod network belong to deleted pods.
	isFromNode := x.nodes[r.Client] != ""
	clientIsKnown := c.flow.From != nil || !isFromNode && !x.inPodNetwork(r.Client)
	targetIsKnown := c.flow.To != nil || !x.inPodNetwork(r.Target.Addr())
	// Policies see the address of a Service only if it has no endpoint for that port, so no rule would help.
	lacksEndpoint := isIn(x.Config.Network.ServiceCIDRs, r.Target.Addr())
	return c, clientIsKnown && targetIsKnown && !lacksEndpoint
}

func (x cluster) inPodNetwork(address netip.Addr) bool {
	return isIn(x.Config.Network.ClusterCIDRs, address)
}

func isIn(networks []netip.Prefix, address netip.Addr) bool {
	return slices.ContainsFunc(networks, func(network netip.Prefix) bool { return network.Contains(address) })
}

// podAt returns the pod that had an address at a time, or nil. A new pod is not blamed for what the
// previous owner of its address has done.
func (x cluster) podAt(address netip.Addr, at time.Time) (found *corev1.Pod) {
	for _, p := range x.pods[address] {
		hadStarted := p.Status.StartTime != nil && !p.Status.StartTime.After(at.Add(timeSlack))
		hadEnded := podutil.IsPodTerminal(p) && endOf(p).Before(at.Add(-timeSlack))
		if hadStarted && !hadEnded && (found == nil || p.Status.StartTime.After(found.Status.StartTime.Time)) {
			found = p
		}
	}
	return found
}

// endOf returns when the last container of a pod has ended.
func endOf(p *corev1.Pod) (end time.Time) {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if t := s.State.Terminated; t != nil && t.FinishedAt.After(end) {
			end = t.FinishedAt.Time
		}
	}
	return end
}
