package refusals

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/node/networkpolicy/rejections"
)

// allowDNS is a JSON rule for the egress of a NetworkPolicy.
const allowDNS = `{"to":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"kube-system"}},"podSelector":{"matchLabels":{"k8s-app":"kube-dns"}}}],` +
	`"ports":[{"port":53,"protocol":"UDP"},{"port":53,"protocol":"TCP"}]}`

// rejectedClient has the connections of one workload that the same policies reject.
type rejectedClient struct {
	attempts
	client   string
	policies []string
	// examples has a connection for each description of a target.
	examples map[string]connection
}

// checkRejections omits the connections that the policies allow by now, so a corrected policy ends the
// report at once.
func checkRejections(e observe.Evidence) (list []issue.Issue) {
	if len(e.Refusals.Rejections) == 0 {
		return nil
	}
	x := clusterOf(e)
	clients := map[string]*rejectedClient{}
	all := x.connections()
	withoutHarm := x.ofReadyClients(all)
	for _, c := range all {
		policies := c.deniedBy(c.flow.Port)
		if len(policies) == 0 {
			continue
		}
		client, target := x.describeEnds(c)
		clientIsReady := c.flow.From != nil && podutil.IsPodReady(c.flow.From)
		siblingIsReady := !clientIsReady && withoutHarm[client+target]
		isNeeded := x.isNeeded(c) && !siblingIsReady
		key := fmt.Sprint(client, " ", c.Direction, " ", c.Namespace, " ", policies, " ", isNeeded)
		if clients[key] == nil {
			clients[key] = &rejectedClient{client: client, policies: policies, examples: map[string]connection{}}
		}
		clients[key].add(target, c.Count, c.flow.From, isNeeded)
		clients[key].examples[target] = c
	}
	for _, key := range slices.Sorted(maps.Keys(clients)) {
		if notable := clients[key].notable(); len(notable) > 0 {
			list = append(list, x.note(clients[key], notable))
		}
	}
	return list
}

// ofReadyClients returns the ends of the connections whose client is a ready pod. Their rejection does not
// explain why another pod of that workload is not ready.
func (x cluster) ofReadyClients(all []connection) map[string]bool {
	ends := map[string]bool{}
	for _, c := range all {
		if c.flow.From != nil && podutil.IsPodReady(c.flow.From) {
			client, target := x.describeEnds(c)
			ends[client+target] = true
		}
	}
	return ends
}

// isNeeded reports whether the client is set up to make a connection: to another pod of its workload, to a Service
// that it names, or to the DNS for such a name. A policy may reject any other connection on purpose.
func (x cluster) isNeeded(c connection) bool {
	from := c.flow.From
	to := c.flow.To
	if from == nil || to == nil {
		return false
	}
	return x.OwnerOf(from) == x.OwnerOf(to) || slices.ContainsFunc(workloads.Dependencies(x.Evidence, from), func(s *corev1.Service) bool {
		serves := func(p *corev1.Pod) bool { return s.Namespace == p.Namespace && objects.Serves(s, p.Labels) }
		resolvesService := isDNS(c) && !serves(from)
		return serves(to) || resolvesService
	})
}

// describeEnds returns the client and the target. All clients outside the cluster have one finding, because
// there can be any number of them.
func (x cluster) describeEnds(c connection) (client, target string) {
	port := fmt.Sprintf("port %d/%s", c.Target.Port(), strings.ToLower(string(c.Protocol)))
	address := c.Target.Addr()
	switch {
	case isDNS(c):
		target = "the cluster DNS on " + port
	case c.flow.To != nil:
		target = port + " of " + x.OwnerOf(c.flow.To).String()
	case x.nodes[address] != "":
		target = fmt.Sprintf("%s of node %s (%s)", port, x.nodes[address], address)
	default:
		target = port + " of " + address.String()
	}
	if c.flow.From == nil {
		return "outside the cluster", target + " from " + c.Client.String()
	}
	return x.OwnerOf(c.flow.From).String(), target
}

func isDNS(c connection) bool {
	to := c.flow.To
	return to != nil && to.Namespace == metav1.NamespaceSystem && to.Labels["k8s-app"] == "kube-dns" && c.Target.Port() == observe.DNSPort
}

func (x cluster) note(r *rejectedClient, notable []string) issue.Issue {
	c := r.examples[notable[0]]
	policies := c.Namespace + "/" + strings.Join(r.policies, ", ")
	f := issue.Issue{
		Level:   issue.Note,
		Subject: issue.SubjectNetwork,
		Text:    fmt.Sprintf("NetworkPolicy %s rejects connections from %s to %s", policies, r.client, r.describe(notable)),
		Cause:   x.mismatch(c),
		Next:    []string{suggest.Kubectl(c.isolated, "describe", "networkpolicy", r.policies[0])},
	}
	lacksDNS := slices.ContainsFunc(notable, func(target string) bool { return isDNS(r.examples[target]) })
	if lacksDNS && c.Direction == rejections.Egress {
		f.Next = append(f.Next, "if it needs DNS, add this rule to spec.egress: "+allowDNS)
	}
	return f.Shows(r.shown(notable)...)
}

// mismatch says which part of the connection the rules lack.
func (x cluster) mismatch(c connection) string {
	if len(c.deniedBy(0)) > 0 {
		return fmt.Sprintf("no %s rule allows these connections", c.Direction)
	}
	for i := range x.Cluster.Services {
		s := &x.Cluster.Services[i]
		if c.flow.To == nil || s.Namespace != c.flow.To.Namespace || !objects.Serves(s, c.flow.To.Labels) {
			continue
		}
		for _, port := range s.Spec.Ports {
			if leadsTo(port, c.flow.To, c.flow.Port) && len(c.deniedBy(port.Port)) == 0 {
				return fmt.Sprintf("an %s rule allows the port %d of Service %s, but policies need the port of the pod, which is %d", c.Direction, port.Port, s.Name, c.flow.Port)
			}
		}
	}
	return fmt.Sprintf("the %s rules allow only other ports for these connections", c.Direction)
}

// leadsTo reports whether a port of a Service forwards to a port of a pod.
func leadsTo(port corev1.ServicePort, p *corev1.Pod, number int32) bool {
	if port.TargetPort.StrVal == "" {
		return port.TargetPort.IntVal == number
	}
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		for _, declared := range c.Ports {
			if declared.Name == port.TargetPort.StrVal && declared.ContainerPort == number {
				return true
			}
		}
	}
	return false
}
