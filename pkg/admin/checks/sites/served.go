package sites

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// CheckServed reports Services of type LoadBalancer and PersistentVolumeClaims that no
// controller serves. Objects with the same reason are one finding.
func CheckServed(e observe.Evidence) []issue.Issue {
	var services issue.Groups
	backendsOnce := sync.OnceValue(func() *backends { return backendsOf(e) })
	for i := range e.Cluster.LoadBalancers {
		o := &e.Cluster.LoadBalancers[i]
		if len(references.Follow(&e.Cluster, references.OfLoadBalancer(o))) > 0 {
			continue // addons.CheckAbsent reports it
		}
		cause, next := unservedService(e, o)
		if cause == "" {
			continue
		}
		f := issue.NewProblem(issue.SubjectServices, fmt.Sprintf("Service %s/%s of type LoadBalancer has no address", o.Namespace, o.Name), cause, next...)
		if cause == noLocalPod {
			f = asEffectOfPods(f, backendsOnce(), o)
		}
		services.Add(f.Cause, ofService(f, o.Namespace))
	}
	return slices.Concat(services.Issues(), checkAddressRequests(e), checkClaims(e))
}

// noLocalPod is why a Service lacks an address if only nodes with its ready pods may give it their address.
const noLocalPod = "its externalTrafficPolicy is Local, and no node with a free port has a ready pod of the Service"

// asEffectOfPods returns the finding about a Service without an address as an effect of its pods, if none of
// them is ready. Their own finding says whether that is a problem.
func asEffectOfPods(f issue.Issue, x *backends, s *corev1.Service) issue.Issue {
	p := x.firstPodOf(s)
	if p == nil || len(x.pods.ReadyPodsOf(s)) > 0 {
		return f
	}
	f.Level = issue.Warning
	f.Cause = "its externalTrafficPolicy is Local, and " + x.whyNotReady(s, p)
	return f.Follows(workloads.PodsDown(p))
}

// unservedIngress returns why no controller serves an Ingress, or "". An address in its status shows
// that one does.
func unservedIngress(e observe.Evidence, o *networkingv1.Ingress) (cause string, next []string) {
	if len(o.Status.LoadBalancer.Ingress) > 0 || !observe.OverdueObject(e, o) || e.Cluster.Errs["ingressclasses"] != "" {
		return "", nil
	}
	var all []*networkingv1.IngressClass
	for i := range e.Cluster.IngressClasses {
		all = append(all, &e.Cluster.IngressClasses[i])
	}
	var serve []string
	if slices.ContainsFunc(all, func(c *networkingv1.IngressClass) bool { return c.Spec.Controller == routing.ControllerName }) {
		if ingress.Serves(o, all) {
			return checkGateway(e) // also for the classes nginx and traefik, which need no IngressClass
		}
		if line := ingress.ServeCommand(o, all); line != "" {
			serve = []string{"to serve the class to some clients, or with --from all: " + line}
		}
	}
	link := references.OfIngress(o)
	breaks := references.Follow(&e.Cluster, []references.Link{link})
	if len(breaks) == 0 {
		if e.Config.Disabled(names.Gateway) {
			serve = []string{references.Enable(names.Gateway)}
		}
		return checkIngressController(e, o, *references.IngressClassOf(&e.Cluster, link), serve)
	}
	b := breaks[0].WithSettings(e.Config)
	return b.Fault, slices.Concat(b.Advice, adviseClass(e, o, serve))
}

// adviseClass returns what to do about an Ingress whose class does not exist.
func adviseClass(e observe.Evidence, o *networkingv1.Ingress, serve []string) []string {
	const list = "kelp kubectl get ingressclasses"
	choose := suggest.Kubectl(o, "patch", "ingress", o.Name, "--type=merge", "-p", `{"spec":{"ingressClassName":"CLASS"}}`)
	switch {
	case len(e.Cluster.IngressClasses) > 0:
		return append(serve, choose)
	case e.Config.Disabled(names.Gateway):
		return []string{list}
	}
	return []string{"kelp creates its class again within a minute, unless a webhook or a policy rejects it", list}
}

// checkIngressController returns why an Ingress with an existing class has no address. Some
// controllers never set one, so this needs an Ingress of the same class that has one.
func checkIngressController(e observe.Evidence, o *networkingv1.Ingress, class networkingv1.IngressClass, serve []string) (cause string, next []string) {
	reports := slices.ContainsFunc(e.Cluster.Ingresses, func(other networkingv1.Ingress) bool {
		return len(other.Status.LoadBalancer.Ingress) > 0 && (other.Spec.IngressClassName == nil || *other.Spec.IngressClassName == class.Name)
	})
	message := observe.NewestEvent(e, "Ingress", o, func(event *corev1.Event) bool { return event.Reason != ingress.EventReason })
	words := vendors(class)
	running := len(words) == 0 || slices.ContainsFunc(e.Cluster.Pods, func(p corev1.Pod) bool { // without words it is unknown
		return p.Status.Phase == corev1.PodRunning && slices.ContainsFunc(p.Spec.Containers, func(c corev1.Container) bool {
			return slices.ContainsFunc(words, func(name string) bool { return strings.Contains(p.Name+" "+c.Image, name) })
		})
	})
	describeClass := suggest.Command("kelp", "kubectl", "describe", "ingressclass", class.Name)
	switch {
	case message != "":
		return message, []string{suggest.Describe("ingress", o)}
	case reports:
		return fmt.Sprintf("the controller %s of IngressClass %s has not assigned an address to it, but to others", class.Spec.Controller, class.Name), []string{suggest.Describe("ingress", o), describeClass}
	case !running && e.Cluster.Errs["pods"] == "":
		return fmt.Sprintf("no running pod looks like the controller %s of IngressClass %s", class.Spec.Controller, class.Name), append(serve, "install or start the controller", describeClass)
	}
	return "", nil
}

// checkGateway returns why the gateway of kelp has not assigned an address to an Ingress.
func checkGateway(e observe.Evidence) (cause string, next []string) {
	i := slices.IndexFunc(e.Cluster.LoadBalancers, func(s corev1.Service) bool { return s.Namespace == routing.Namespace && s.Name == names.Gateway })
	switch {
	case i < 0:
		return "the gateway of kelp is not deployed", []string{"kelp kubectl -n kube-system describe addon gateway", suggest.ComponentStatus(names.PackagedComponents)}
	case len(e.Cluster.LoadBalancers[i].Status.LoadBalancer.Ingress) == 0:
		if cause, next := withoutAddress(e, &e.Cluster.LoadBalancers[i]); cause != "" {
			return cause, next
		}
		return "the Service of the gateway has no address", []string{suggest.Describe("service", &e.Cluster.LoadBalancers[i])}
	}
	return "the gateway has an address, but the component ingress has not assigned it", []string{suggest.ComponentStatus(names.Ingress), suggest.ComponentLog(e, names.Ingress)}
}

// vendors returns the words that identify a controller in the names of its pods and images: nginx
// for k8s.io/ingress-nginx.
func vendors(class networkingv1.IngressClass) []string {
	words := strings.FieldsFunc(strings.ToLower(class.Spec.Controller), func(r rune) bool { return r < 'a' || r > 'z' })
	return slices.DeleteFunc(words, func(word string) bool {
		return len(word) < 4 || slices.Contains([]string{"ingress", "controller", "github"}, word)
	})
}

// unservedService returns why a Service of type LoadBalancer has no address, or "".
func unservedService(e observe.Evidence, s *corev1.Service) (cause string, next []string) {
	if len(s.Status.LoadBalancer.Ingress) > 0 || !observe.OverdueObject(e, s) {
		return "", nil
	}
	look := suggest.Describe("service", s)
	conflict := meta.FindStatusCondition(s.Status.Conditions, corev1.LoadBalancerPortsError)
	class := s.Spec.LoadBalancerClass
	switch {
	case class != nil && *class != servicelb.Class:
		return fmt.Sprintf("its loadBalancerClass %s belongs to another controller, which has not assigned an address", *class), append(adviseOtherClass(e, s), look)
	case e.Config.Disabled(names.ServiceLB):
		return "the component servicelb is disabled, and no other controller has assigned an address", []string{"remove servicelb from components.disable, or install another load balancer", look}
	case conflict != nil && conflict.Status == metav1.ConditionTrue:
		return conflict.Message, append(adviseOwnAddress(s, conflict), look)
	case e.Cluster.Errs["nodes"] == "" && !slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool { return nodefacts.ServesLoadBalancers(&n) }):
		return "no node is ready and without the label " + corev1.LabelNodeExcludeBalancers, []string{"kelp kubectl get nodes --show-labels"}
	case s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal:
		return noLocalPod, []string{suggest.Kubectl(s, "get", "endpointslices", "-l", "kubernetes.io/service-name="+s.Name), look}
	}
	return "unknown: servicelb has assigned no address and reports no conflict", []string{suggest.ComponentStatus(names.ServiceLB), suggest.ComponentLog(e, names.ServiceLB), look}
}
