package doctor

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
)

func podsOf(owner string) fact { return fact("pods of " + owner) }

func podsDown(p *corev1.Pod) fact { return podsOf(owner(p)) }

func serves(s *corev1.Service, podLabels labels.Set) bool {
	return len(s.Spec.Selector) > 0 && labels.ValidatedSetSelector(s.Spec.Selector).Matches(podLabels)
}

// withoutEndpoints says why a Service has no ready pod. That is a warning, because an application can
// be stopped on purpose, unless the selector looks wrong.
func (x *backends) withoutEndpoints(s *corev1.Service) Finding {
	f := warning(subjectServices, answers503, fmt.Sprintf("the Service %s/%s has no ready pod", s.Namespace, s.Name), describe("service", s))
	for _, p := range x.pods[s.Namespace] {
		if serves(s, p.Labels) && !podutil.IsPodTerminal(p) {
			return f.follows(podsDown(p))
		}
	}
	for _, w := range x.workloads[s.Namespace] {
		if !serves(s, w.podLabels) {
			continue
		}
		if w.wanted == 0 && w.kind != "DaemonSet" {
			f.Cause += ": " + w.String() + " is scaled to 0"
			f.Next = []string{kubectl(w, "scale", strings.ToLower(w.kind), w.Name, "--replicas=1")}
		}
		return f
	}
	if len(s.Spec.Selector) == 0 || x.Cluster.Errs["pods"] != "" {
		return f
	}
	f.Cause += ": its selector " + labels.Set(s.Spec.Selector).String() + " matches no pod"
	f.Next = []string{kubectl(s, "get", "pods", "--show-labels")}
	likely := x.likelySelectors(s)
	if len(likely) > 0 {
		f.Level = Problem
	}
	if len(likely) == 1 && likely[0] != "" {
		f.Next = append(f.Next, "if it is for the pods that have no Service: "+kubectl(s, "set", "selector", "service", s.Name, likely[0]))
	}
	return f
}

// likelySelectors returns the selector of a Service with the values of each running pod that has no Service.
func (x *backends) likelySelectors(s *corev1.Service) []string {
	found := sets.New[string]()
	for _, p := range x.pods[s.Namespace] {
		taken := func(other *corev1.Service) bool { return serves(other, p.Labels) }
		if p.Status.Phase != corev1.PodRunning || controllerOf(p).Kind == "Job" || slices.ContainsFunc(x.services[s.Namespace], taken) {
			continue
		}
		values := labels.Set{}
		for key := range s.Spec.Selector {
			if value, has := p.Labels[key]; has {
				values[key] = value
			}
		}
		found.Insert(values.String())
	}
	return sets.List(found)
}

// checkSelectors reports Services that select nothing, beside pods that have no Service. Charts for
// monitoring create such Services in kube-system, for components that are no pods in kelp.
func (x *backends) checkSelectors(found *groups) {
	for i := range x.Cluster.Services {
		s := &x.Cluster.Services[i]
		if s.Namespace == metav1.NamespaceSystem || s.Spec.Type == corev1.ServiceTypeExternalName || !overdueObject(x.Evidence, s) {
			continue
		}
		if f := x.withoutEndpoints(s); f.Level == Problem && found.byKey[f.Cause] == nil {
			found.add(f.Cause, warning(subjectServices, "Service "+s.Namespace+"/"+s.Name+" refuses connections", f.Cause, f.Next...))
		}
	}
}
