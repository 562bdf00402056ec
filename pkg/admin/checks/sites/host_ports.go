package sites

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

const (
	httpPort  = 80
	httpsPort = 443
)

// hostPort is a port for websites that a pod has at an address of its node.
type hostPort struct {
	pod     *corev1.Pod
	address string
	port    int32
}

// webHostPorts omits pods in the network of the host, because a Service wins against a process.
func webHostPorts(c objects.Cluster) (list []hostPort) {
	addresses := map[string][]corev1.NodeAddress{}
	for i := range c.Nodes {
		addresses[c.Nodes[i].Name] = c.Nodes[i].Status.Addresses
	}
	for i := range c.Pods {
		p := &c.Pods[i]
		if p.Spec.HostNetwork || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed {
			continue
		}
		for _, port := range webPortsOf(p) {
			for _, a := range addresses[p.Spec.NodeName] {
				if slices.Contains([]string{"", "0.0.0.0", "::", a.Address}, port.HostIP) {
					list = append(list, hostPort{p, a.Address, port.HostPort})
				}
			}
		}
	}
	return list
}

func webPortsOf(p *corev1.Pod) (list []corev1.ContainerPort) {
	for _, c := range p.Spec.Containers {
		for _, port := range c.Ports {
			isTCP := cmp.Or(port.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP
			isWebPort := port.HostPort == httpPort || port.HostPort == httpsPort
			if isTCP && isWebPort {
				list = append(list, port)
			}
		}
	}
	return list
}

// checkHostPorts reports a pod that has asked for a port after the Service of the gateway. Both then have
// packet rules for it, whose order decides. So it is only a warning while requests still arrive.
func (x *backends) checkHostPorts(w objects.Website, gateway *corev1.Service) (outages, flaws []issue.Issue) {
	hasTLS := slices.ContainsFunc(w.Hosts, func(h objects.Host) bool { return h.Certificate.Source != "" })
	var taken []hostPort
	for _, at := range gateway.Status.LoadBalancer.Ingress {
		i := slices.IndexFunc(x.hostPorts, func(h hostPort) bool {
			isServed := slices.ContainsFunc(gateway.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == h.port })
			isNeeded := h.port == httpPort || hasTLS
			return h.address == at.IP && isServed && isNeeded
		})
		if i >= 0 {
			taken = append(taken, x.hostPorts[i])
		}
	}
	if len(taken) == 0 {
		return nil, nil
	}
	first := taken[0]
	cause := fmt.Sprintf("%s has the hostPort %d, which may take the requests for %s from the gateway", observe.PodName(first.pod), first.port, first.address)
	f := issue.NewProblem(issue.SubjectServices, "shares its port with a pod", cause,
		"remove the hostPort, and give that application an Ingress", suggest.Describe("pod", first.pod))
	if len(taken) == len(gateway.Status.LoadBalancer.Ingress) && x.Traffic.Outcomes[ID(w.Report)].Requests == 0 {
		return []issue.Issue{f}, nil
	}
	f.Level = issue.Warning
	return nil, []issue.Issue{f}
}
