package manifests

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/containerd/log"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/util/csaupgrade"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/typed"
)

// Server-side apply keeps each field that a manifest does not set, also if the result is invalid. After a
// user has changed the number of a port, for example, the result has two ports with the same name.

// overrideConflicts applies an object that the API server has rejected as invalid. It removes only the fields
// of the live object that conflict with it, and from the object of a user only items of lists. It returns that
// error if no removal helps.
func (c *client) overrideConflicts(ctx context.Context, r dynamic.ResourceInterface, o *unstructured.Unstructured, invalid error,
	dryRun []string,
) (*unstructured.Unstructured, error) {
	if !scheme.Scheme.Recognizes(o.GroupVersionKind()) {
		return nil, invalid // kelp does not know how its lists are merged
	}
	live, err := r.Get(ctx, o.GetName(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, invalid
	}
	if err != nil {
		return nil, fmt.Errorf("get current state: %w", err)
	}
	merged, additions, err := mergeLive(live, o)
	if err != nil {
		return nil, invalid // without the merged object, nothing can be removed
	}
	if !c.packaged {
		additions = slices.DeleteFunc(additions, func(path fieldpath.Path) bool { return path[len(path)-1].Key == nil })
	}
	if len(additions) == 0 {
		return nil, invalid
	}
	valid, removed, err := withoutConflicts(ctx, r, merged, additions)
	if isRefusal(err) {
		return nil, invalid
	}
	if err != nil {
		return nil, err
	}
	if len(removed) == 0 { // the manifest itself is invalid, or changes an immutable field
		return nil, invalid
	}
	updated, err := writeDifference(ctx, r, live, valid, dryRun)
	if err != nil || len(dryRun) > 0 {
		return updated, err
	}
	log.G(ctx).WithField("name", refOf(o)).WithField("path", removed).Warn("removed fields that conflict with manifest")
	if err := adoptUpdate(ctx, r, o.GetName()); err != nil {
		return nil, fmt.Errorf("merge field managers: %w", err)
	}
	o = o.DeepCopy()
	o.SetResourceVersion("") // the update has changed it
	return r.Apply(ctx, o.GetName(), o, metav1.ApplyOptions{FieldManager: fieldManager, Force: true})
}

// isRefusal reports whether a policy or a webhook has rejected a request.
func isRefusal(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsBadRequest(err) || apierrors.IsInvalid(err)
}

// mergeLive returns what server-side apply makes of a live object, and the outermost fields of the result
// that the applied object lacks, apart from metadata and status.
func mergeLive(live, o *unstructured.Unstructured) (*typed.TypedValue, []fieldpath.Path, error) {
	converter := applyconfigurations.NewTypeConverter(scheme.Scheme)
	current, err := converter.ObjectToTyped(live, typed.AllowDuplicates)
	if err != nil {
		return nil, nil, err
	}
	desired, err := converter.ObjectToTyped(o)
	if err != nil {
		return nil, nil, err
	}
	merged, err := current.Merge(desired)
	if err != nil {
		return nil, nil, err
	}
	comparison, err := desired.Compare(merged)
	if err != nil {
		return nil, nil, err
	}
	ignored := fieldpath.NewSet(fieldpath.MakePathOrDie("metadata"), fieldpath.MakePathOrDie("status"))
	added := comparison.Added.RecursiveDifference(ignored)
	var outermost []fieldpath.Path
	for path := range added.All() {
		if !added.Has(path[:len(path)-1]) {
			outermost = append(outermost, path.Copy())
		}
	}
	return merged, outermost, nil
}

// withoutConflicts removes each of these fields without which the API server finds fewer mistakes in an
// object. It returns the valid object and the names of the removed fields, or nil if mistakes remain.
func withoutConflicts(ctx context.Context, r dynamic.ResourceInterface, object *typed.TypedValue,
	fields []fieldpath.Path,
) (*unstructured.Unstructured, []string, error) {
	mistakes, err := countMistakes(ctx, r, object)
	if err != nil {
		return nil, nil, err
	}
	var removed []string
	for _, path := range fields {
		if mistakes == 0 {
			break
		}
		smaller := object.RemoveItems(fieldpath.NewSet(path))
		remaining, err := countMistakes(ctx, r, smaller)
		if err != nil {
			return nil, nil, err
		}
		if remaining < mistakes {
			object = smaller
			mistakes = remaining
			removed = append(removed, nameOf(path))
		}
	}
	if mistakes > 0 {
		return nil, nil, nil
	}
	return asObject(object), removed, nil
}

// countMistakes updates an object in a dry run, and returns how many reasons the API server has to reject it.
func countMistakes(ctx context.Context, r dynamic.ResourceInterface, object *typed.TypedValue) (int, error) {
	options := metav1.UpdateOptions{FieldManager: fieldManager, DryRun: []string{metav1.DryRunAll}}
	_, err := r.Update(ctx, asObject(object), options)
	var status apierrors.APIStatus
	if apierrors.IsInvalid(err) && namesField(err) && errors.As(err, &status) {
		return len(status.Status().Details.Causes), nil
	}
	return 0, err
}

func asObject(v *typed.TypedValue) *unstructured.Unstructured {
	fields, _ := v.AsValue().Unstructured().(map[string]any)
	return &unstructured.Unstructured{Object: fields}
}

// writeDifference changes a live object into another object. It sends a patch, which the API server retries
// by itself: the admission of a new port changes the status of the Service, so an update would always conflict.
func writeDifference(ctx context.Context, r dynamic.ResourceInterface, live, wanted *unstructured.Unstructured,
	dryRun []string,
) (*unstructured.Unstructured, error) {
	before, err := live.MarshalJSON()
	if err != nil {
		return nil, err
	}
	after, err := wanted.MarshalJSON()
	if err != nil {
		return nil, err
	}
	patch, err := jsonpatch.CreateMergePatch(before, after)
	if err != nil {
		return nil, err
	}
	return r.Patch(ctx, live.GetName(), types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager, DryRun: dryRun})
}

// adoptUpdate makes the fields that kelp has written with an update count as applied. The update would
// otherwise keep these fields when a later manifest drops them.
func adoptUpdate(ctx context.Context, r dynamic.ResourceInterface, name string) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error { // a controller writes the status meanwhile
		o, err := r.Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		patch, err := csaupgrade.UpgradeManagedFieldsPatch(o, sets.New(fieldManager), fieldManager)
		if err != nil || patch == nil {
			return err
		}
		_, err = r.Patch(ctx, name, types.JSONPatchType, patch, metav1.PatchOptions{})
		return err
	})
}
