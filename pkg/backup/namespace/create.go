package namespace

import (
	"context"
	"encoding/json"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// advance takes the steps that an object still needs. Its status and its dependents follow its
// creation at once, because an operator acts on it from then on.
func (r *run) advance(ctx context.Context, it *item) {
	if isFinal(it.err) || ctx.Err() != nil {
		return
	}
	it.err = nil
	if it.outcome == "" {
		it.err = r.create(ctx, it)
	}
	if it.err == nil && it.lacksStatus {
		it.err = r.writeStatus(ctx, it)
		it.lacksStatus = it.err != nil
	}
	for _, next := range append(r.dependents[it.GetUID()], it) {
		if next.err == nil && !next.lacksStatus {
			next.err = r.finish(ctx, next)
		}
	}
}

func (r *run) create(ctx context.Context, it *item) error {
	r.awaitDefinition(ctx, it)
	o := it.desired()
	owners, _ := r.ownersOf(it)
	o.SetOwnerReferences(owners)
	live, err := r.api(it).Create(ctx, o, metav1.CreateOptions{FieldManager: fieldowner.Restore})
	if err != nil { // a quota or a node port can also fail because the object exists
		existing, missing := r.api(it).Get(ctx, it.Name, metav1.GetOptions{})
		switch {
		case missing != nil && apierrors.IsNotFound(err):
			return fmt.Errorf("create it as %s: %w", it.GetAPIVersion(), err)
		case missing != nil:
			return err
		case existing.GetDeletionTimestamp() != nil:
			return errDeleting
		case !r.isPlaceholder(it, existing):
			r.found(it, existing)
			return nil
		}
		o.SetResourceVersion(existing.GetResourceVersion())
		if live, err = r.api(it).Update(ctx, o, metav1.UpdateOptions{FieldManager: fieldowner.Restore}); err != nil {
			return err
		}
	}
	it.uid, it.outcome, it.unfinished, it.lacksStatus = live.GetUID(), Created, true, it.keepsStatus()
	return nil
}

// awaitDefinition waits until the API serves a kind whose definition the restore has created.
func (r *run) awaitDefinition(ctx context.Context, it *item) {
	definition := r.byRef[objects.Ref{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions", Name: resourceOf(it.Ref)}]
	if definition == nil || definition.outcome != Created {
		return
	}
	_ = poll.Until(ctx, patience/8, func(ctx context.Context) error { // the creation reports a failure
		if _, err := r.api(it).List(ctx, metav1.ListOptions{Limit: 1}); apierrors.IsNotFound(err) {
			return err
		}
		return nil
	})
}

func (r *run) writeStatus(ctx context.Context, it *item) error {
	_, err := r.patch(ctx, it, "/status", it.status(), "status")
	switch {
	case apierrors.IsNotFound(err): // it has no such subresource, and was created with its status
		return nil
	case err != nil:
		return fmt.Errorf("write status: %w", err)
	case it.isFinishedJob():
		_, err = r.patch(ctx, it, "/spec/suspend", field[bool](it.saved(), "spec", "suspend"))
	}
	return err
}

// patch sets a field of the object that the restore has created.
func (r *run) patch(ctx context.Context, it *item, path string, value any, subresource ...string) (*unstructured.Unstructured, error) {
	type step struct {
		Op    string `json:"op"`
		Path  string `json:"path"`
		Value any    `json:"value"`
	}
	text, err := json.Marshal([]step{{"test", "/metadata/uid", it.uid}, {"add", path, value}})
	if err != nil {
		return nil, err
	}
	return r.api(it).Patch(ctx, it.Name, types.JSONPatchType, text, metav1.PatchOptions{FieldManager: fieldowner.Restore}, subresource...)
}
