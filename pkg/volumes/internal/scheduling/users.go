package scheduling

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// User is a pod that mounts a claim, as it would be created again. It need not exist at the moment.
type User struct {
	// Name is for messages, such as "pod db-0" or "CronJob dump".
	Name string
	// Pod has a node only if its template names one.
	Pod *corev1.Pod

	// owner is the workload that creates the pod, or nil.
	owner *workload
	// spare is set if the application runs without the pod: it terminates or has no node, or its workload
	// is idle.
	spare bool
	// occasional is set for the pod of a CronJob, which keeps no room from others.
	occasional bool
}

// UsersOf returns the users of the claim namespace/name, sorted by name. A workload without a pod on a
// node is represented by its template.
func (c *Cluster) UsersOf(claim string) (users []User) {
	represented := map[*workload]bool{}
	for _, pod := range c.pods {
		if !Mounts(pod, claim) {
			continue
		}
		u := User{Name: "pod " + pod.Name, Pod: pod.DeepCopy(), spare: pod.DeletionTimestamp != nil || pod.Spec.NodeName == ""}
		u.Pod.Spec.NodeName = ""
		u.Pod.DeletionTimestamp = nil
		u.Pod.Status = corev1.PodStatus{}
		if owner := c.controllerOf(pod); owner != nil {
			u.owner = owner
			top := cmp.Or(c.controllerOf(owner), owner)
			u.Pod.Spec.NodeName = owner.template.Spec.NodeName
			u.spare = u.spare || owner.hasOutdated(pod)
			u.occasional = top.kind == "CronJob"
			represented[top] = represented[top] || !u.spare
		}
		users = append(users, u)
	}
	namespace, name, _ := strings.Cut(claim, "/")
	for _, w := range c.workloads {
		if w.GetNamespace() != namespace || represented[w] || c.controllerOf(w) != nil {
			continue
		}
		if pod := w.podWith(name); pod != nil {
			c.setPriority(pod)
			users = append(users, User{Name: w.kind + " " + w.GetName(), Pod: pod, owner: w, spare: w.idle, occasional: w.kind == "CronJob"})
		}
	}
	slices.SortFunc(users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	return users
}

// PodsAfterFailover returns the pods that must be able to start where a claim takes over.
func (c *Cluster) PodsAfterFailover(claim string) (pods []*corev1.Pod) {
	for _, u := range needed(c.UsersOf(claim)) {
		pods = append(pods, u.Pod)
	}
	return pods
}

// needed returns the users that must be able to run. If the application has only spare ones, each of
// them must fit, but not together with the others.
func needed(users []User) []User {
	if slices.ContainsFunc(users, func(u User) bool { return !u.spare && !u.occasional }) {
		return slices.DeleteFunc(users, func(u User) bool { return u.spare })
	}
	return users
}

// controllerOf returns the workload that controls an object, or nil.
func (c *Cluster) controllerOf(o metav1.Object) *workload {
	ref := metav1.GetControllerOfNoCopy(o)
	if ref == nil {
		return nil
	}
	w := c.workloads[ref.UID]
	if w == nil || w.GetNamespace() != o.GetNamespace() {
		return nil
	}
	return w
}

// Mounts reports whether a pod has the claim namespace/name.
func Mounts(pod *corev1.Pod, claim string) bool {
	namespace, name, _ := strings.Cut(claim, "/")
	return pod.Namespace == namespace && slices.Contains(ClaimsOf(&pod.Spec), name)
}
