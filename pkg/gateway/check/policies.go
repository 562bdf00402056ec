package check

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/check/gitops"
	"github.com/kelp-project/kelp/pkg/gateway/policy"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	nameLabel = "app.kubernetes.io/name"
	addPeer   = "add the peer {namespaceSelector: {matchLabels: {" + corev1.LabelMetadataName + ": " + routing.Namespace + "}}}"
)

// oldController matches a selector for the pods that the gateway replaces, or for their namespace.
var oldController = regexp.MustCompile(`traefik"|"traefik-system"|ingress-nginx"`)

// fromGateway returns a connection from the gateway of a cluster with the default settings.
func fromGateway(to *corev1.Pod, port int32) policy.Flow {
	gateway := podWith(routing.Namespace, labels.Set{nameLabel: names.Gateway})
	gateway.Status.PodIPs = []corev1.PodIP{{IP: "10.42.0.2"}}
	return policy.Flow{From: gateway, To: to, FromNamespace: labels.Set{corev1.LabelMetadataName: routing.Namespace}, Port: port}
}

func podWith(namespace string, set labels.Set) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Labels: set}}
}

// checkBackends reports the Services of a route whose pods the gateway cannot reach.
func (c *cluster) checkBackends(item *Item, route routing.Route) {
	for _, rule := range route.Rules {
		for _, b := range rule.Backends {
			if b.Status != 0 || b.Address != "" || len(c.policies) == 0 {
				continue
			}
			for _, flow := range c.flowsTo(b) {
				if denying := flow.DeniedBy(c.policies); len(denying) > 0 && !flow.To.Spec.HostNetwork {
					item.add(true, fmt.Sprintf("requests get the status 502: NetworkPolicy %s/%s does not admit the gateway to the Service %s: %s", b.Namespace, strings.Join(denying, ", "), b.Service, addPeer))
				}
			}
		}
	}
}

// flowsTo returns the connections to a backend. If the files lack its pods, they have the labels that
// the Service selects, or those that charts usually give them.
func (c *cluster) flowsTo(b routing.Backend) (flows []policy.Flow) {
	service := as[*corev1.Service](c.find("Service", b.Namespace, b.Service))
	if service == nil {
		return []policy.Flow{fromGateway(podWith(b.Namespace, labels.Set{"app": b.Service, nameLabel: b.Service, "app.kubernetes.io/instance": b.Service}), 0)}
	}
	i := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == b.PortName })
	if i < 0 || len(service.Spec.Selector) == 0 {
		return nil
	}
	for _, pod := range c.podsOf(service) {
		flows = append(flows, fromGateway(pod, targetPort(service.Spec.Ports[i], pod)))
	}
	return flows
}

func (c *cluster) podsOf(s *corev1.Service) (pods []*corev1.Pod) {
	for _, o := range c.objects {
		if o.GetNamespace() != s.Namespace {
			continue
		}
		if pod := podOf(o); labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(pod.Labels)) {
			pods = append(pods, pod)
		}
	}
	if len(pods) == 0 {
		return []*corev1.Pod{podWith(s.Namespace, s.Spec.Selector)}
	}
	return pods
}

// podOf returns the pod of a workload. It is empty for other objects.
func podOf(o gitops.Object) *corev1.Pod {
	var pod corev1.Pod
	if o.GetKind() == "Pod" {
		pod = as[corev1.Pod](o.Object)
	} else if gitops.Field(o.Object, "spec", "selector") != nil {
		pod = as[corev1.Pod](gitops.Field(o.Object, "spec", "template"))
	}
	pod.Namespace = o.GetNamespace()
	return &pod
}

// targetPort returns the number of a port in a pod, or 0.
func targetPort(port corev1.ServicePort, pod *corev1.Pod) int32 {
	if port.TargetPort.StrVal == "" {
		return cmp.Or(port.TargetPort.IntVal, port.Port)
	}
	for _, p := range policy.TCPPorts(pod) {
		if p.Name == port.TargetPort.StrVal {
			return p.ContainerPort
		}
	}
	return 0
}

// checkPolicies reports those that name the old controller. They also affect login services, tunnels
// and the routes of charts.
func (c *cluster) checkPolicies() {
	for _, p := range c.policies {
		var alike []networkingv1.NetworkPolicy // those for the same pods, without their selectors
		var egress string
		for _, other := range c.policies {
			selector, _ := metav1.LabelSelectorAsSelector(&other.Spec.PodSelector) // nil if it is invalid
			covers := selector != nil && selector.Matches(labels.Set(p.Spec.PodSelector.MatchLabels))
			covers = covers || reflect.DeepEqual(other.Spec.PodSelector, p.Spec.PodSelector)
			if covers && other.Namespace == p.Namespace {
				other.Spec.PodSelector = metav1.LabelSelector{}
				alike, egress = append(alike, other), egress+textOf(other.Spec.Egress)
			}
		}
		var problems []string
		if oldController.MatchString(textOf(p.Spec.Ingress)) && len(fromGateway(podWith(p.Namespace, nil), 0).DeniedBy(alike)) > 0 {
			problems = append(problems, "it admits your old ingress controller, but not the gateway: "+addPeer)
		}
		if oldController.MatchString(textOf(p.Spec.Egress)) && !strings.Contains(egress, routing.Namespace) {
			problems = append(problems, "its pods may reach your old ingress controller, but not the gateway: "+addPeer+" with the ports 80 and 443")
		}
		if len(p.Spec.Ingress) > 0 && oldController.MatchString(textOf([]any{p.Namespace, p.Spec.PodSelector.MatchLabels})) {
			problems = append(problems, "it limits the clients of your old ingress controller, but not those of the gateway: create one in "+routing.Namespace+" for the ports 80 and 443")
		}
		if len(problems) > 0 {
			c.report(c.withUID(p.UID), true, problems...)
		}
	}
}
