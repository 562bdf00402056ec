package sites

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/gateway/policy"
)

// These end the text of a finding about a backend, with the status that visitors get.
const (
	answers502 = "(502)"
	answers503 = "(503)"
)

// backends is the evidence with indexes of its objects.
type backends struct {
	observe.Evidence
	pods      *references.Graph
	services  map[string]*corev1.Service             // by namespace/name
	workloads map[string][]workloads.Workload        // by namespace
	slices    map[string][]discoveryv1.EndpointSlice // only custom ones, by namespace/service
	gateways  []*corev1.Pod
	hostPorts []hostPort
	hosts     hostNames
	// certificates are the automatic certificates, by host name.
	certificates map[string][]objects.Certificate
}

func backendsOf(e observe.Evidence) *backends {
	e = e.Indexed()
	x := &backends{
		Evidence:     e,
		pods:         e.Graph(),
		services:     map[string]*corev1.Service{},
		workloads:    map[string][]workloads.Workload{},
		slices:       map[string][]discoveryv1.EndpointSlice{},
		gateways:     observe.ReadyGateways(e.Cluster),
		hostPorts:    webHostPorts(e.Cluster),
		hosts:        hostNamesIn(e.Cluster),
		certificates: map[string][]objects.Certificate{},
	}
	for _, c := range e.Cluster.Certificates {
		x.certificates[c.Host] = append(x.certificates[c.Host], c)
	}
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		x.services[s.Namespace+"/"+s.Name] = s
	}
	for _, s := range e.Cluster.CustomSlices {
		service := s.Namespace + "/" + s.Labels[discoveryv1.LabelServiceName]
		x.slices[service] = append(x.slices[service], s)
	}
	for _, w := range workloads.List(e.Cluster) {
		x.workloads[w.Namespace] = append(x.workloads[w.Namespace], w)
	}
	return x
}

// check returns why a backend cannot serve, if none of its endpoints can. The gateway avoids single
// ones. unreachable is whether the gateway has failed to connect.
func (x *backends) check(b objects.Backend, unreachable bool) (found []issue.Issue) {
	s := x.services[b.Namespace+"/"+b.Service]
	if s == nil { // the report of the route says so
		return nil
	}
	for _, to := range b.Endpoints {
		lacksPort := to.Port == 0 && (to.Pod == "" || len(s.Spec.Selector) == 0) // in a custom EndpointSlice
		if !to.Ready || lacksPort {
			continue
		}
		pod := x.pods.Pod(b.Namespace, to.Pod)
		if pod == nil {
			return nil
		}
		found = x.checkPort(s, b.PortName, pod, to)
		if len(found) > 0 {
			continue
		}
		if x.EnforcesPolicies() || unreachable {
			found = x.checkPolicies(s, pod, to.Port)
		}
		if len(found) == 0 {
			return nil
		}
	}
	switch {
	case len(found) > 0:
		return found
	case x.usesCustomSlices(s):
		return x.checkCustomBackend(s, b.PortName)
	}
	return []issue.Issue{x.withoutEndpoints(s)}
}

func (x *backends) checkPort(s *corev1.Service, portName string, pod *corev1.Pod, to objects.Endpoint) []issue.Issue {
	i := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == portName })
	open := to.Port != 0 && !x.Traffic.Refused[to]
	if i < 0 || open {
		return nil
	}
	cause := fmt.Sprintf("the Service %s/%s has the targetPort %s, but pod %s ", s.Namespace, s.Name, s.Spec.Ports[i].TargetPort.String(), pod.Name)
	f := issue.NewProblem(issue.SubjectServices, answers502, cause+"does not listen there, or only on localhost")
	f.Next = []string{suggest.Kubectl(pod, "logs", pod.Name), correctTargetPort(s, i, pod, to.Port)}
	f.CausedBy = objects.NameOf(references.Service, s)
	target := observe.TargetOf(s, s.Spec.Ports[i], pod)
	target.Port = to.Port
	state := x.ComparePort(target)
	if state.Refuses || to.Port == 0 {
		f.Cause = cause + state.Fault("the Service")
	}
	if to.Port == 0 {
		f.Text = answers503
	}
	if state.IsMisbound() {
		f.Next[1] = state.Rebind()
	}
	return []issue.Issue{f.WithLogsOf(pod).Follows(workloads.PodsDown(pod))}
}

// correctTargetPort returns how to change the port of a Service with an index, which is closed on a pod.
func correctTargetPort(s *corev1.Service, index int, pod *corev1.Pod, closed int32) string {
	advice, port := "set the port of the application: ", "PORT"
	isTCP := protocolOf(s.Spec.Ports[index].Protocol) == corev1.ProtocolTCP
	if declared := policy.TCPPorts(pod); isTCP && len(declared) == 1 && declared[0].ContainerPort != closed {
		advice, port = "use the port that the pod declares: ", fmt.Sprint(declared[0].ContainerPort)
	}
	patch := fmt.Sprintf(`[{"op":"replace","path":"/spec/ports/%d/targetPort","value":%s}]`, index, port)
	return advice + suggest.Kubectl(s, "patch", "service", s.Name, "--type=json", "-p", patch)
}

func (x *backends) checkPolicies(s *corev1.Service, pod *corev1.Pod, port int32) []issue.Issue {
	if pod.Spec.HostNetwork || len(x.Cluster.GatewayNamespace) == 0 {
		return nil
	}
	for _, gateway := range x.gateways[:min(len(x.gateways), observe.MaxNodes)] {
		flow := policy.Flow{From: gateway, To: pod, FromNamespace: x.Cluster.GatewayNamespace[0].Labels, Port: port}
		if denying := flow.DeniedBy(x.Cluster.Policies); len(denying) > 0 {
			cause := fmt.Sprintf("NetworkPolicy %s/%s does not admit the gateway, which runs in the namespace %s", s.Namespace, strings.Join(denying, ", "), gateway.Namespace)
			return []issue.Issue{issue.NewProblem(issue.SubjectServices, answers502, cause, suggest.Kubectl(s, "describe", "networkpolicy", denying[0]), "to admit it: "+admitGateway(s, pod, port))}
		}
	}
	return nil
}
