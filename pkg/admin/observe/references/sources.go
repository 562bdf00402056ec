package references

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// maxKeyed limits the requests for ConfigMaps and Secrets. Links to further objects are not checked.
const maxKeyed = 1000

// Template describes the pods of a workload that has no pod now.
type Template struct {
	*metav1.ObjectMeta
	Kind string
	Spec *corev1.PodSpec
	// Stopped is set if the workload is suspended or scaled to 0.
	Stopped bool
}

// Templates returns those of CronJobs, and of Deployments and StatefulSets that are scaled to 0.
func Templates(c *objects.Cluster) (list []Template) {
	for i := range c.CronJobs {
		o := &c.CronJobs[i]
		list = append(list, Template{&o.ObjectMeta, "CronJob", &o.Spec.JobTemplate.Spec.Template.Spec, ptr.Deref(o.Spec.Suspend, false)})
	}
	for i := range c.Deployments {
		if o := &c.Deployments[i]; ptr.Deref(o.Spec.Replicas, 1) == 0 {
			list = append(list, Template{&o.ObjectMeta, "Deployment", &o.Spec.Template.Spec, true})
		}
	}
	for i := range c.StatefulSets {
		if o := &c.StatefulSets[i]; ptr.Deref(o.Spec.Replicas, 1) == 0 {
			list = append(list, Template{&o.ObjectMeta, "StatefulSet", &o.Spec.Template.Spec, true})
		}
	}
	return list
}

// MayStart reports whether a container of a pod may start in the future, and so needs its references.
func MayStart(p *corev1.Pod) bool {
	if p.DeletionTimestamp != nil || podutil.IsPodTerminal(p) {
		return false
	}
	return p.Status.Phase == corev1.PodPending || p.Spec.RestartPolicy != corev1.RestartPolicyNever
}

// ToKeys returns the links of all pods and templates to ConfigMaps and Secrets. Those of stopped workloads
// are optional.
func ToKeys(c *objects.Cluster) (list []Link) {
	for i := range c.Pods {
		if p := &c.Pods[i]; MayStart(p) {
			list = append(list, OfPod(p.Namespace, &p.Spec)...)
		}
	}
	for _, t := range Templates(c) {
		list = append(list, t.Links()...)
	}
	return slices.DeleteFunc(list, func(l Link) bool { return l.To.Kind == Claim })
}

// Links returns what the next pod of the workload needs. All links of a stopped workload are optional.
func (t Template) Links() []Link {
	links := OfPod(t.Namespace, t.Spec)
	for i := range links {
		links[i].Optional = links[i].Optional || t.Stopped
	}
	return links
}

// Keyed returns the ConfigMaps and Secrets that pods and templates refer to.
func Keyed(c *objects.Cluster) (names []objects.Name) {
	seen := map[objects.Name]bool{}
	for _, link := range ToKeys(c) {
		if !seen[link.To] && len(names) < maxKeyed {
			names = append(names, link.To)
		}
		seen[link.To] = true
	}
	return names
}
