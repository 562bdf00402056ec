package namespace

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
)

// finish gives a new object its owners and field managers, once all owners exist. The API server
// assigns all fields to the creator, and Helm or kubectl apply would then report conflicts.
func (r *run) finish(ctx context.Context, it *item) error {
	owners, complete := r.ownersOf(it)
	if !it.unfinished || !complete {
		return nil
	}
	live, err := r.api(it).Get(ctx, it.Name, metav1.GetOptions{})
	if err == nil {
		if all := withOwners(live.GetOwnerReferences(), owners); len(all) > len(live.GetOwnerReferences()) {
			live, err = r.patch(ctx, it, "/metadata/ownerReferences", all)
		}
	}
	if err == nil {
		_, err = r.patch(ctx, it, "/metadata/managedFields", r.managersOf(it, live.GetManagedFields()))
	}
	if apierrors.IsNotFound(err) {
		it.end(Skipped, "it was deleted again during the restore")
	} else if err != nil {
		return fmt.Errorf("write owners and field managers: %w", err)
	}
	it.unfinished = false
	return nil
}

// ownersOf returns the references to the owners that exist, and whether no other one is to be created.
// With a reference to a missing owner, the garbage collector would delete the object.
func (x index) ownersOf(it *item) (owners []metav1.OwnerReference, complete bool) {
	complete = true
	for _, ref := range it.GetOwnerReferences() {
		switch owner := x.byUID[ref.UID]; {
		case owner == nil:
		case owner.uid != "":
			ref.UID = owner.uid
			owners = append(owners, ref)
		case owner.outcome == "" && !x.leavesOut(owner):
			complete = false
		}
	}
	return owners, complete
}

// withOwners adds the references that no controller has added in the meantime.
func withOwners(have, wanted []metav1.OwnerReference) []metav1.OwnerReference {
	for _, ref := range wanted {
		if !slices.ContainsFunc(have, func(other metav1.OwnerReference) bool { return other.UID == ref.UID }) {
			have = append(have, ref)
		}
	}
	return have
}

// managersOf returns the saved field managers, after those that have written to the new object. Of two
// entries for one manager, the API server keeps the later one.
func (x index) managersOf(it *item, live []metav1.ManagedFieldsEntry) []metav1.ManagedFieldsEntry {
	for _, e := range it.GetManagedFields() {
		outdated := e.Subresource == "status" && !it.keepsStatus()
		if outdated || e.FieldsV1 == nil {
			continue
		}
		fields := e.FieldsV1.GetRawBytes()
		for _, ref := range it.GetOwnerReferences() {
			if owner := x.byUID[ref.UID]; owner != nil && owner.uid != "" {
				fields = bytes.ReplaceAll(fields, []byte(ref.UID), []byte(owner.uid))
			}
		}
		e.FieldsV1.SetRawBytes(fields)
		live = append(live, e)
	}
	live = slices.DeleteFunc(live, func(e metav1.ManagedFieldsEntry) bool { return e.Manager == fieldowner.Restore })
	if len(live) == 0 {
		return []metav1.ManagedFieldsEntry{{}} // an empty list would change nothing
	}
	return live
}
