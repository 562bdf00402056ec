package workloads

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// Refused is the fact that kelp refuses the pods of the owner of p a connection that they need. It is another fact
// for the pods that are ready, because they show that a pod can be ready without that connection.
func Refused(p *corev1.Pod) issue.Fact {
	return issue.Fact(fmt.Sprint("refusals of ", owner(p), " ", podutil.IsPodReady(p)))
}

// RefusedOther is the fact that kelp refuses these pods something that they may not need.
func RefusedOther(p *corev1.Pod) issue.Fact { return issue.Fact("other refusals of " + owner(p)) }

// SeeNotes returns the detail of a failure whose pod has notes that may explain it.
func SeeNotes(e observe.Evidence, p *corev1.Pod) string {
	return "see also the notes about " + e.OwnerOf(p).String()
}

// Suspects returns what a failing pod depends on: what kelp refuses it, and the Services that it names.
// Many applications log nothing about these. Set them only on a finding that has no cause of its own,
// such as an exit status or a failed probe.
func Suspects(e observe.Evidence, p *corev1.Pod) []issue.Suspect {
	list := []issue.Suspect{{Fact: Refused(p)}, {Fact: RefusedOther(p), Hint: SeeNotes(e, p)}}
	survived := survivedFaults(e, p)
	for _, fault := range AddressFaults(e, p) {
		if slices.Contains(survived, fault) {
			list = append(list, issue.Suspect{Hint: fault})
		} else {
			list = append(list, issue.Suspect{Text: fault})
		}
	}
	for _, s := range Dependencies(e, p) {
		list = append(list, issue.Suspect{Fact: issue.Refuses(s.Namespace, s.Name)})
	}
	return list
}

// Dependencies returns the Services whose names occur in a pod, or in those of its ConfigMaps and Secrets that
// were read. The pod may be behind some of them.
func Dependencies(e observe.Evidence, p *corev1.Pod) (list []*corev1.Service) {
	names := objects.NamesOfServices(e.Cluster.Services).InPod(p.Namespace, &p.Spec)
	for _, link := range references.OfPod(p.Namespace, &p.Spec) {
		names = append(names, e.Cluster.History.Settings[link.To].Services...)
	}
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		if slices.Contains(names, objects.Name{Kind: references.Service, Namespace: s.Namespace, Name: s.Name}) {
			list = append(list, s)
		}
	}
	return list
}

// FirstDependency returns a pod behind another Service of its namespace that a pod names, or nil. A database
// often logs why it refuses an application that itself logs nothing.
func FirstDependency(e observe.Evidence, p *corev1.Pod) *corev1.Pod {
	for _, s := range Dependencies(e, p) {
		if s.Namespace != p.Namespace || objects.Serves(s, p.Labels) {
			continue
		}
		at := slices.IndexFunc(e.Cluster.Pods, func(to corev1.Pod) bool { return to.Namespace == s.Namespace && objects.Serves(s, to.Labels) })
		if at >= 0 {
			return &e.Cluster.Pods[at]
		}
	}
	return nil
}

// AddressFaults returns why the addresses in the variables of a pod cannot answer it.
func AddressFaults(e observe.Evidence, p *corev1.Pod) (list []string) {
	for _, a := range references.AddressesOf(p) {
		fault := CheckAddress(e, p, a)
		if fault != "" && !slices.Contains(list, fault) {
			list = append(list, fault)
		}
	}
	return list
}

// survivedFaults returns the faults of addresses without a Service with which another pod of the workload is
// ready, while this pod is not. Manifests often have such addresses for features that are off.
func survivedFaults(e observe.Evidence, p *corev1.Pod) (list []string) {
	if podutil.IsPodReady(p) {
		return nil
	}
	for i := range e.Cluster.Pods {
		other := &e.Cluster.Pods[i]
		if other.Namespace != p.Namespace || !podutil.IsPodReady(other) || e.OwnerOf(other).ID() != e.OwnerOf(p).ID() {
			continue
		}
		for _, a := range references.AddressesOf(other) {
			hasService := slices.ContainsFunc(e.Cluster.Services, func(s corev1.Service) bool {
				return s.Name == a.Service && s.Namespace == cmp.Or(a.Namespace, p.Namespace)
			})
			if !hasService {
				list = append(list, CheckAddress(e, other, a))
			}
		}
		break
	}
	return list
}

// CheckAddress returns why an address cannot answer a pod, or "".
func CheckAddress(e observe.Evidence, p *corev1.Pod, a objects.Address) string {
	if len(e.Cluster.Namespaces) == 0 || e.Lacks("backends", "pods") {
		return ""
	}
	if fault := checkDependency(e, p, a.Service, a.Namespace, a.Port); fault != "" {
		return a.Phrase + ", but " + fault
	}
	return ""
}

// checkDependency returns why a Service cannot answer a pod, or "". Namespace and port can be empty.
func checkDependency(e observe.Evidence, from *corev1.Pod, name, namespace, port string) string {
	hasSidecar := slices.ContainsFunc(from.Spec.InitContainers, func(c corev1.Container) bool { return c.RestartPolicy != nil })
	sharesNetwork := from.Spec.HostNetwork || len(from.Spec.Containers) > 1 || hasSidecar
	if name == "localhost" && sharesNetwork {
		return ""
	}
	if name == "localhost" {
		return "that address reaches only the pod itself"
	}
	isOutside := namespace != "" && !slices.ContainsFunc(e.Cluster.Namespaces, func(n corev1.Namespace) bool { return n.Name == namespace })
	isAlias := slices.ContainsFunc(from.Spec.HostAliases, func(a corev1.HostAlias) bool { return slices.Contains(a.Hostnames, name) })
	if isOutside || isAlias {
		return ""
	}
	namespace = cmp.Or(namespace, from.Namespace)
	var elsewhere []string
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		switch {
		case s.Name != name:
		case s.Namespace == namespace:
			return checkService(e, from, s, port)
		default:
			elsewhere = append(elsewhere, s.Name+"."+s.Namespace)
		}
	}
	fault := fmt.Sprintf("the namespace %s has no Service %s", namespace, name)
	if len(elsewhere) > 0 {
		fault += "; there is " + issue.FirstNames(elsewhere)
	}
	return fault
}

func checkService(e observe.Evidence, from *corev1.Pod, s *corev1.Service, port string) string {
	if len(s.Spec.Selector) == 0 {
		return ""
	}
	hasPort := slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return fmt.Sprint(p.Port) == port })
	if port != "" && !hasPort && s.Spec.ClusterIP != corev1.ClusterIPNone {
		return "that Service has no port " + port
	}
	hasPod := slices.ContainsFunc(e.Cluster.Pods, func(p corev1.Pod) bool {
		return p.Namespace == s.Namespace && objects.Serves(s, p.Labels) && podutil.IsPodReady(&p)
	})
	isOwn := from.Namespace == s.Namespace && objects.Serves(s, from.Labels) // then that is an effect of its failure
	if !hasPod && !isOwn {
		return "that Service has no ready pod" + stoppedBackend(e, s)
	}
	return ""
}

// stoppedBackend names a workload of a Service that is scaled to 0, and so has no finding of its own.
func stoppedBackend(e observe.Evidence, s *corev1.Service) string {
	for _, w := range List(e.Cluster) {
		isStopped := w.Wanted == 0 && w.Kind != "DaemonSet"
		if isStopped && w.Namespace == s.Namespace && objects.Serves(s, w.PodLabels) {
			return ": " + w.String() + " is scaled to 0"
		}
	}
	return ""
}
