package namespace

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// loss compares the state that a restore is about to take with the state before an earlier deletion.
type loss struct {
	now, before app
	exists      func(objects.Object) bool // in the running cluster

	deleted   []objects.Object // of before, whose names are not in now
	rekeyed   []objects.Object // the Secrets of before that were created again with other content
	recreated bool             // any object of before was created again
}

func (l *loss) compare(declared []objects.Object) {
	for _, o := range declared {
		now := l.now.byRef[o.Ref]
		if now == nil {
			l.deleted = append(l.deleted, o)
			continue
		}
		if now.GetUID() == o.GetUID() {
			continue
		}
		l.recreated = true
		if now.is("secrets") && !maps.Equal(field[map[string]any](now.saved(), "data"), field[map[string]any](o.Object, "data")) {
			l.rekeyed = append(l.rekeyed, o)
		}
	}
}

func (l *loss) hasDeleted(ref objects.Ref) bool {
	return slices.ContainsFunc(l.deleted, func(o objects.Object) bool { return o.Ref == ref })
}

// belonging returns the deleted objects that belong to the restore. Follows is set if the last loss began soon after
// their deletion. That alone starts nothing, and opens nothing.
func (l *loss) belonging(follows bool) []objects.Object {
	if l.leavesNoWorkload() {
		return slices.DeleteFunc(slices.Clone(l.deleted), func(o objects.Object) bool { return l.before.isTool(o.Ref) })
	}
	tookApplication := slices.ContainsFunc(l.before.workloads, func(w workload) bool { return l.hasDeleted(w.Ref) && !l.before.isTool(w.Ref) })
	takesPassive := follows && !l.recreated && !tookApplication
	return slices.DeleteFunc(slices.Clone(l.deleted), func(o objects.Object) bool {
		isNamed := slices.ContainsFunc(l.now.workloads, func(w workload) bool { return slices.Contains(w.references(), o.Ref) })
		isPassive := l.before.byRef[o.Ref].is("secrets", "configmaps", claims)
		isOfSameLoss := isPassive && takesPassive
		return !isNamed && !isOfSameLoss
	})
}

// leavesNoWorkload reports whether the restore would bring back data or settings without the deleted workload that has
// used them, and without any other.
func (l *loss) leavesNoWorkload() bool {
	remaining := slices.DeleteFunc(slices.Clone(l.now.workloads), func(w workload) bool { return l.now.isTool(w.Ref) })
	if slices.ContainsFunc(remaining, func(w workload) bool { return !l.exists(w.Object) }) {
		return false
	}
	isOrphan := func(claim *item) bool {
		now := l.now.byRef[claim.Ref]
		return now != nil && !l.exists(now.Object) && len(l.now.usersOf(claim.Name)) == 0
	}
	for _, w := range l.before.workloads {
		isMissed := len(remaining) == 0 || slices.ContainsFunc(l.before.claimsOf(w), isOrphan)
		if isMissed && l.hasDeleted(w.Ref) && !l.before.isTool(w.Ref) {
			return true
		}
	}
	return false
}

// withDependents returns objects of before with those that they control, and with the cluster-wide objects from which
// the restore selects. If a workload is among them, it adds the history of Helm. All is the content of before.
func (l *loss) withDependents(list, all []objects.Object) []objects.Object {
	taken := indexOf(list)
	hasWorkload := slices.ContainsFunc(l.before.workloads, func(w workload) bool { return taken.byRef[w.Ref] != nil })
	for _, o := range all {
		it, controller := l.before.byRef[o.Ref], metav1.GetControllerOf(o)
		isControlled := controller != nil && taken.byUID[controller.UID] != nil
		isRevision := it.is("secrets") && it.GetLabels()["owner"] == "helm"
		isOutside := o.Namespace == ""
		followsWorkload := hasWorkload && isRevision
		if isOutside || isControlled || followsWorkload {
			list = append(list, o)
		}
	}
	return list
}

// formerData returns the claims that were bound before, and whose successors have only waited, with their volumes and
// the Secrets of their workloads. An application that is installed again generates new passwords, which do not open its data.
func (l *loss) formerData() (list []objects.Object) {
	add := func(ref objects.Ref) {
		it := l.before.byRef[ref]
		if it != nil && !slices.ContainsFunc(list, func(o objects.Object) bool { return o.Ref == ref }) {
			list = append(list, it.Object)
		}
	}
	for _, claim := range l.before.claims {
		now := l.now.byRef[claim.Ref]
		if now == nil || now.volumeName() != "" || claim.volumeName() == "" {
			continue
		}
		add(claim.Ref)
		add(objects.Ref{Resource: pvs, Name: claim.volumeName()})
		for _, secret := range l.before.secretsOf(claim.Name) {
			add(secret)
		}
	}
	return list
}
