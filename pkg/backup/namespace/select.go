package namespace

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// transient are the resources that describe what runs at the moment.
var transient = []string{"events", "leases", "nodes", "csinodes", "csistoragecapacities", "ipaddresses", "podcertificaterequests", "addons.kelp.io"}

// mayNeed reports whether the restore of a namespace has to read an object.
func mayNeed(namespace string, r objects.Ref) bool {
	related := r.Namespace == namespace || r.Namespace == "" || resourceOf(r) == helmCharts
	return related && !slices.Contains(transient, resourceOf(r))
}

// index finds the objects of a snapshot.
type index struct {
	byRef map[objects.Ref]*item
	byUID map[types.UID]*item
}

func indexOf(all []objects.Object) index {
	x := index{map[objects.Ref]*item{}, map[types.UID]*item{}}
	for _, o := range all {
		it := &item{Object: o}
		x.byRef[o.Ref], x.byUID[o.GetUID()] = it, it
	}
	return x
}

// selectItems returns the objects of a namespace and those that they need, in the order of creation.
// The namespace is the first.
func selectItems(namespace string, all []objects.Object) ([]*item, index, error) {
	x := indexOf(all)
	root := x.byRef[objects.Ref{Resource: namespaces, Name: namespace}]
	switch {
	case root == nil:
		advice := "kelp snapshot show NAME namespaces lists the namespaces of a snapshot; if no snapshot has the namespace, " +
			"kelp volume list --deleted shows the volumes that kelp volume undelete can still bring back"
		return nil, x, hint.Wrap(fmt.Errorf("the snapshot has no namespace %q", namespace), advice)
	case root.Err != nil:
		return nil, x, fmt.Errorf("read namespace %s: %w", namespace, root.Err)
	case root.GetDeletionTimestamp() != nil:
		return nil, x, hint.Wrap(fmt.Errorf("namespace %s was already being deleted when the snapshot was saved", namespace), "choose an older one from kelp snapshot list")
	}
	var list, outside []*item
	for _, o := range all {
		switch it := x.byRef[o.Ref]; {
		case it == root, x.leavesOut(it):
		case o.Namespace == namespace:
			list = append(list, it)
		default:
			outside = append(outside, it)
		}
	}
	list = withNeeds(namespace, append(list, root), outside)
	slices.SortStableFunc(list, func(a, b *item) int { return cmp.Compare(a.phase(), b.phase()) })
	return append([]*item{root}, slices.DeleteFunc(list, func(it *item) bool { return it == root })...), x, nil
}

// leavesOut reports whether an object has ended, or a controller derives it from others.
func (x index) leavesOut(it *item) bool {
	controller := cmp.Or(metav1.GetControllerOf(it), &metav1.OwnerReference{})
	switch {
	case controller.Kind == "Pod":
		return true
	case it.is(claims): // a deleted one lasts while pods use it
		return false
	case it.GetDeletionTimestamp() != nil:
		return true
	}
	switch resourceOf(it.Ref) {
	case "pods":
		phase := corev1.PodPhase(field[string](it.saved(), "status", "phase"))
		return controller.Kind != "" || phase == corev1.PodSucceeded || phase == corev1.PodFailed
	case "jobs":
		_, expires := field[map[string]any](it.saved(), "spec")["ttlSecondsAfterFinished"]
		if it.isFinishedJob() {
			return controller.Kind == "CronJob" || expires
		}
		return controller.Kind == "CronJob" || it.hasCondition("SuccessCriteriaMet", "FailureTarget")
	case "endpoints":
		service := x.byRef[objects.Ref{Resource: "services", Namespace: it.Namespace, Name: it.Name}]
		return service != nil && len(field[map[string]any](service.saved(), "spec", "selector")) > 0
	case "endpointslices":
		return strings.HasSuffix(it.GetLabels()[discoveryv1.LabelManagedBy], "-controller.k8s.io")
	case "configmaps":
		return it.Name == "kube-root-ca.crt"
	}
	return false
}

func (it *item) isFinishedJob() bool { return it.is("jobs") && it.hasCondition("Complete", "Failed") }

func (it *item) hasCondition(kinds ...string) bool {
	return slices.ContainsFunc(elements(it.saved(), "status", "conditions"), func(c map[string]any) bool {
		return c["status"] == "True" && slices.Contains(kinds, field[string](c, "type"))
	})
}

// phase is a step in the order of creation.
type phase int

const (
	phaseDefinitions phase = iota
	phaseConfiguration
	phaseClaims
	phaseLimits // they give defaults to pods, and could reject claims that are older
	phaseCustom
	phaseRevisions // before their controllers, which would start a new history
	phaseWorkloads
	phaseLast // what would reject or change the other objects
)

func (it *item) phase() phase {
	switch {
	case it.is(definitions, namespaces):
		return phaseDefinitions
	case it.is(claims):
		return phaseClaims
	case it.is("limitranges"):
		return phaseLimits
	case it.is("replicasets", "controllerrevisions"):
		return phaseRevisions
	case it.is("deployments", "statefulsets", "daemonsets", "replicationcontrollers", "jobs", "cronjobs", "pods"):
		return phaseWorkloads
	case it.is("resourcequotas", "horizontalpodautoscalers", helmCharts, apiServices), it.GroupVersionKind().Group == "admissionregistration.k8s.io":
		return phaseLast
	case it.isCustom():
		return phaseCustom
	}
	return phaseConfiguration
}
