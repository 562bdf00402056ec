package sites

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// withoutEndpoints says why a Service has no ready pod. That is a warning, because an application can
// be stopped on purpose, unless the selector looks wrong.
func (x *backends) withoutEndpoints(s *corev1.Service) issue.Issue {
	f := issue.NewWarning(issue.SubjectServices, answers503, fmt.Sprintf("the Service %s/%s has no ready pod", s.Namespace, s.Name), suggest.Describe("service", s))
	if p := x.firstPodOf(s); p != nil {
		f.Cause = x.whyNotReady(s, p)
		f.Root = workloads.RootOf(x.Evidence, p)
		f.CausedBy = x.OwnerOf(p)
		return f.Follows(workloads.PodsDown(p))
	}
	for _, w := range x.workloads[s.Namespace] {
		if !objects.Serves(s, w.PodLabels) {
			continue
		}
		if w.Wanted == 0 && w.Kind != "DaemonSet" {
			f.Cause = w.String() + " is scaled to 0"
			f.Next = []string{suggest.Kubectl(w, "scale", strings.ToLower(w.Kind), w.Name, "--replicas=1")}
		}
		return f
	}
	if len(s.Spec.Selector) == 0 || x.Cluster.Errs["pods"] != "" {
		return f
	}
	f.Cause = fmt.Sprintf("the Service %s/%s has the selector %s, which matches no pod", s.Namespace, s.Name, labels.Set(s.Spec.Selector))
	f.CausedBy = objects.NameOf(references.Service, s)
	f.Next = []string{suggest.Kubectl(s, "get", "pods", "--show-labels")}
	for _, r := range references.Rejections(&x.Cluster) {
		isWorkload := slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet"}, r.Object.Kind)
		if isWorkload && r.Object.Namespace == s.Namespace {
			f.Next = append(f.Next, "if the Service is for a workload that is missing: "+r.Advice())
		}
	}
	likely := x.likelySelectors(s)
	if len(likely) > 0 {
		f.Level = issue.Problem
	}
	if len(likely) == 1 && likely[0] != "" {
		f.Next = append(f.Next, "if it is for the pods that have no Service: "+suggest.Kubectl(s, "set", "selector", "service", s.Name, likely[0]))
	}
	return f
}

// firstPodOf returns a pod that a Service selects and that has not ended, or nil. It prefers a pod that is
// not being deleted.
func (x *backends) firstPodOf(s *corev1.Service) (stopping *corev1.Pod) {
	for _, p := range x.pods.SelectedBy(s) {
		switch {
		case podutil.IsPodTerminal(p):
		case p.DeletionTimestamp == nil:
			return p
		default:
			stopping = p
		}
	}
	return stopping
}

// whyNotReady returns why a Service without a ready pod gets nothing from one of its pods.
func (x *backends) whyNotReady(s *corev1.Service, p *corev1.Pod) string {
	if podutil.IsPodReady(p) && p.DeletionTimestamp == nil { // the endpoints are late
		return fmt.Sprintf("the Service %s/%s has no ready endpoint", s.Namespace, s.Name)
	}
	return workloads.Trouble(x.Evidence, p)
}

// likelySelectors returns the selector of a Service with the values of each running pod that has no Service.
func (x *backends) likelySelectors(s *corev1.Service) []string {
	found := sets.New[string]()
	taken := x.podsWithService(s.Namespace)
	for i := range x.Cluster.Pods {
		p := &x.Cluster.Pods[i]
		if !mayNeedService(p, s.Namespace) || taken.Has(p) {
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

// selectsNothing reports whether the selector of a Service matches no workload and no pod, not even a pod of
// a Job that has ended. Charts for monitoring create such Services in kube-system, for components that are
// no pods in kelp.
func (x *backends) selectsNothing(s *corev1.Service) bool {
	hasSelector := len(s.Spec.Selector) > 0 && s.Spec.Type != corev1.ServiceTypeExternalName && !x.usesCustomSlices(s)
	if !hasSelector || s.Namespace == metav1.NamespaceSystem || x.Lacks(workloads.Needs...) || !observe.OverdueObject(x.Evidence, s) {
		return false
	}
	if len(x.pods.SelectedBy(s)) > 0 {
		return false
	}
	for _, w := range x.workloads[s.Namespace] {
		if objects.Serves(s, w.PodLabels) {
			return false
		}
	}
	return true
}

// checkSelectors reports Services that select nothing, if they get a verdict or if other pods have no Service.
func (x *backends) checkSelectors(found *issue.Groups) {
	judged := observe.JudgedServices(x.Evidence)
	for i := range x.Cluster.Services {
		s := &x.Cluster.Services[i]
		if !x.selectsNothing(s) {
			continue
		}
		ofSite := x.withoutEndpoints(s)
		matters := ofSite.Level == issue.Problem || slices.Contains(judged, s)
		if matters && !found.Has(ofSite.Cause) {
			f := describeEmpty(s)
			f.Next = ofSite.Next
			if !slices.Contains(judged, s) && x.mayBeIdle(s) {
				f.Level = issue.Note
			}
			found.Add(ofSite.Cause, f)
		}
	}
}

// describeEmpty returns the issue about a Service that selects nothing, without advice.
func describeEmpty(s *corev1.Service) issue.Issue {
	return refusal(s, fmt.Sprintf("its selector %s matches no pod", labels.Set(s.Spec.Selector)))
}

// mayBeIdle reports whether a Service looks like one for a role that no pod has at the moment. An operator owns it, or
// its selector differs in only one label from some pods, and all of these have another Service.
func (x *backends) mayBeIdle(s *corev1.Service) bool {
	if objects.ControllerOf(s).Kind != "" {
		return true
	}
	served := x.podsWithService(s.Namespace)
	hasSibling := false
	for i := range x.Cluster.Pods {
		p := &x.Cluster.Pods[i]
		if !mayNeedService(p, s.Namespace) || !differsInOneLabel(s.Spec.Selector, p.Labels) {
			continue
		}
		if !served.Has(p) {
			return false
		}
		hasSibling = true
	}
	return hasSibling
}

func differsInOneLabel(selector, labels map[string]string) bool {
	same := 0
	for key, value := range selector {
		if labels[key] == value {
			same++
		}
	}
	return same > 0 && same == len(selector)-1
}

func mayNeedService(p *corev1.Pod, namespace string) bool {
	return p.Namespace == namespace && p.Status.Phase == corev1.PodRunning && objects.ControllerOf(p).Kind != "Job"
}

func (x *backends) podsWithService(namespace string) sets.Set[*corev1.Pod] {
	taken := sets.New[*corev1.Pod]()
	for i := range x.Cluster.Services {
		if s := &x.Cluster.Services[i]; s.Namespace == namespace {
			taken.Insert(x.pods.SelectedBy(s)...)
		}
	}
	return taken
}
