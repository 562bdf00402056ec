package namespace

import (
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

const (
	// oneLoss is the longest pause between deletions that count as one loss, whatever they have deleted.
	oneLoss = 15 * time.Minute
	// maxEarlier limits the snapshots of earlier deletions that a restore reads. A test pipeline leaves thousands.
	maxEarlier = 50
)

// Last is the state of a namespace before its last loss.
type Last struct {
	State
	// Added are the snapshots of earlier deletions from which the state has further objects.
	Added []Source
	// Left are the earlier deletions whose objects stay deleted, the newest first.
	Left []Deletion
}

// Deletion is the objects that only an earlier snapshot has.
type Deletion struct {
	Source
	Objects []objects.Entry
}

// Last returns the newest state in which the namespace had an object that has been deleted since. Exists reports whether
// the cluster has an object with that UID. A restored object has another UID, so a repeated restore takes the same state,
// and does not work its way back through earlier deletions.
func (h *History) Last(ctx context.Context, exists func(objects.Object) bool) (Last, error) {
	var newest, beforeLoss *State
	h.each(ctx, func(Source) bool { return true }, func(s State) bool {
		if !h.isIn(s) {
			return true
		}
		if newest == nil {
			newest = &s
		}
		if slices.ContainsFunc(h.declared(s), func(o objects.Object) bool { return !exists(o) }) {
			beforeLoss = &s
		}
		return beforeLoss == nil
	})
	switch {
	case ctx.Err() != nil:
		return Last{}, ctx.Err()
	case beforeLoss != nil:
		return h.withEarlier(ctx, *beforeLoss, exists), ctx.Err()
	case newest != nil:
		return Last{State: *newest}, nil
	}
	advice := "check the name; to use a snapshot in a bucket or a file, name it; " +
		"kelp volume list --deleted shows the volumes that kelp volume undelete can still bring back"
	return Last{}, hint.Wrap(fmt.Errorf("no snapshot on the servers has namespace %q", h.namespace), advice)
}

// isIn reports whether a state has the namespace from before its deletion.
func (h *History) isIn(s State) bool {
	return slices.ContainsFunc(s.Objects, func(o objects.Object) bool {
		return o.Ref == objects.Ref{Resource: namespaces, Name: h.namespace} && o.Err == nil && o.GetDeletionTimestamp() == nil
	})
}

// declared returns the objects of the namespace whose absence is a loss. The others come and go by themselves.
func (h *History) declared(s State) (list []objects.Object) {
	x := indexOf(s.Objects)
	for _, o := range s.Objects {
		it := x.byRef[o.Ref]
		isDerived := metav1.GetControllerOf(it) != nil && !it.is(claims)
		isRevision := it.is("secrets") && it.GetLabels()["owner"] == "helm"
		isAutomatic := it.is("serviceaccounts") && it.Name == "default"
		isPassing := isDerived || isRevision || isAutomatic || it.is("jobs") || it.isToken() || x.leavesOut(it)
		if o.Namespace == h.namespace && o.Err == nil && !isPassing {
			list = append(list, o)
		}
	}
	return list
}

// withEarlier adds the earlier deletions that belong to the same loss. Others were probably intended, and are only named.
func (h *History) withEarlier(ctx context.Context, s State, exists func(objects.Object) bool) Last {
	last, began, count := Last{State: s}, s.Created, 0
	isEarlier := func(from Source) bool { return from.precedesDeletion() && compareAges(s.Source, from) < 0 }
	h.each(ctx, isEarlier, func(earlier State) bool {
		count++
		l := loss{now: appOf(h.namespace, last.Objects), before: appOf(h.namespace, earlier.Objects), exists: exists}
		l.compare(h.declared(earlier))
		formerData := l.formerData()
		follows := began.Sub(earlier.Ended) < oneLoss && !l.wasMended()
		switch {
		case len(l.deleted) > 0 && (follows || l.isNeeded()):
			last.Objects, began = withMissing(last.Objects, earlier.Objects), earlier.Created
			last.Added = append(last.Added, earlier.Source)
		case len(formerData) > 0:
			last.Added = append(last.Added, earlier.Source)
		case len(l.deleted) > 0:
			last.Left = append(last.Left, Deletion{earlier.Source, entriesOf(l.deleted)})
		}
		last.Objects = withMissing(formerData, last.Objects)
		return count < maxEarlier
	})
	return last
}

// withMissing returns a list with those of the others that it lacks by name. An object that was being deleted is lacking,
// and one whose controller is in the list has been replaced by that controller.
func withMissing(list, others []objects.Object) []objects.Object {
	x, other := indexOf(list), indexOf(others)
	list = slices.DeleteFunc(slices.Clone(list), func(o objects.Object) bool {
		return o.GetDeletionTimestamp() != nil && other.byUID[o.GetUID()] != nil
	})
	has := indexOf(list)
	for _, o := range others {
		controller := metav1.GetControllerOf(o)
		isRevision := other.byRef[o.Ref].phase() == phaseRevisions && controller != nil && x.byUID[controller.UID] != nil
		if has.byRef[o.Ref] == nil && !isRevision {
			list = append(list, o)
		}
	}
	return list
}

func entriesOf(list []objects.Object) (entries []objects.Entry) {
	for _, o := range list {
		entries = append(entries, o.Entry())
	}
	return entries
}
