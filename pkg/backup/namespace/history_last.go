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
	// oneLoss is how long before a loss the deletion of a Secret, a ConfigMap or a claim counts as a part of it.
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

// Deletion is the objects that only an earlier snapshot has, and the Secrets that it has with other content.
type Deletion struct {
	Source
	Objects []objects.Entry
}

// Last returns the newest state in which the namespace had an object that has been deleted since. A deleted RoleBinding is no
// loss. Exists reports whether the cluster has an object with that UID. A restored object has another UID, so a repeated
// restore takes the same state, and does not work its way back through earlier deletions.
func (h *History) Last(ctx context.Context, exists func(objects.Object) bool) (Last, error) {
	var newest, beforeLoss *State
	h.each(ctx, func(Source) bool { return true }, func(s State) bool {
		if !h.isIn(s) {
			return true
		}
		if newest == nil {
			newest = &s
		}
		if slices.ContainsFunc(h.declared(s), func(o objects.Object) bool { return o.Resource != roleBindings && !exists(o) }) {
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
		newest.IsGuessed = true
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

// withEarlier adds what belongs to the same loss from earlier deletions. The rest was probably intended, and is only named.
func (h *History) withEarlier(ctx context.Context, s State, exists func(objects.Object) bool) Last {
	last, count := Last{State: s}, 0
	last.IsGuessed, last.origins = true, map[objects.Entry]string{}
	root := objects.Ref{Resource: namespaces, Name: h.namespace}
	isEarlier := func(from Source) bool { return from.precedesDeletion() && compareAges(s.Source, from) < 0 }
	h.each(ctx, isEarlier, func(earlier State) bool {
		count++
		l := loss{now: appOf(h.namespace, last.Objects), before: appOf(h.namespace, earlier.Objects), exists: exists}
		l.compare(h.declared(earlier))
		var added []objects.Object
		// An earlier namespace with this name can have had other owners.
		if h.isIn(earlier) && l.before.byRef[root].GetUID() == l.now.byRef[root].GetUID() {
			added = l.belonging(s.Created.Sub(earlier.Ended) < oneLoss)
		}
		if len(added) > 0 {
			last.Objects = withMissing(last.Objects, l.withDependents(added, earlier.Objects))
		}
		formerData := l.formerData()
		last.Objects = withMissing(formerData, last.Objects)
		last.record(earlier.Source, slices.Concat(added, formerData), slices.Concat(l.deleted, l.rekeyed))
		return count < maxEarlier
	})
	return last
}

// record notes which objects the state has taken from an earlier snapshot, and which others it could have taken.
func (last *Last) record(from Source, taken, possible []objects.Object) {
	if len(taken) > 0 {
		last.Added = append(last.Added, from)
	}
	for _, o := range taken {
		last.origins[o.Entry()] = from.Name
	}
	left := Deletion{Source: from}
	for _, o := range possible {
		isNamed := slices.ContainsFunc(last.Left, func(d Deletion) bool { return slices.Contains(d.Objects, o.Entry()) })
		if last.origins[o.Entry()] != from.Name && !isNamed {
			left.Objects = append(left.Objects, o.Entry())
		}
	}
	if len(left.Objects) > 0 {
		last.Left = append(last.Left, left)
	}
}

// withMissing returns a list with those of the others that it lacks by name. An object that was being deleted is lacking.
func withMissing(list, others []objects.Object) []objects.Object {
	other := indexOf(others)
	list = slices.DeleteFunc(slices.Clone(list), func(o objects.Object) bool {
		return o.GetDeletionTimestamp() != nil && other.byUID[o.GetUID()] != nil
	})
	has := indexOf(list).byRef
	for _, o := range others {
		if has[o.Ref] == nil {
			list, has[o.Ref] = append(list, o), other.byRef[o.Ref]
		}
	}
	return list
}
