package namespace

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// loss compares the state that a restore is about to take with the state before an earlier deletion.
type loss struct {
	now, before app
	exists      func(objects.Object) bool // in the running cluster

	deleted   []objects.Object // of before, whose names are not in now
	recreated bool             // another object of before was deleted, and created again
}

func (l *loss) compare(declared []objects.Object) {
	for _, o := range declared {
		switch now := l.now.byRef[o.Ref]; {
		case now == nil:
			l.deleted = append(l.deleted, o)
		case now.GetUID() != o.GetUID():
			l.recreated = true
		}
	}
}

func (l *loss) hasDeleted(ref objects.Ref) bool {
	return slices.ContainsFunc(l.deleted, func(o objects.Object) bool { return o.Ref == ref })
}

// wasMended reports whether somebody has dealt with the deletion: objects were created again, or a deleted workload has
// a successor with another name on its claim.
func (l *loss) wasMended() bool {
	for _, gone := range l.before.workloads {
		if !l.hasDeleted(gone.Ref) {
			continue
		}
		for _, claim := range l.before.claimsOf(gone) {
			for _, w := range l.now.usersOf(claim.Name) {
				if w.GetCreationTimestamp().After(gone.GetCreationTimestamp().Time) {
					return true
				}
			}
		}
	}
	return l.recreated
}

// isNeeded reports whether the applications could not run without the deleted objects: a workload refers to one, or the
// restore would bring back data or settings without any workload.
func (l *loss) isNeeded() bool {
	for _, w := range l.now.workloads {
		if slices.ContainsFunc(w.references(), l.hasDeleted) {
			return true
		}
	}
	if slices.ContainsFunc(l.now.workloads, func(w workload) bool { return !l.exists(w.Object) }) {
		return false
	}
	isOrphan := func(claim *item) bool {
		now := l.now.byRef[claim.Ref]
		return now != nil && !l.exists(now.Object) && len(l.now.usersOf(claim.Name)) == 0
	}
	for _, w := range l.before.workloads {
		isLastOfAll := len(l.now.workloads) == 0
		servesOrphan := slices.ContainsFunc(l.before.claimsOf(w), isOrphan)
		if l.hasDeleted(w.Ref) && (isLastOfAll || servesOrphan) {
			return true
		}
	}
	return false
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
