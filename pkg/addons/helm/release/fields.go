package release

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// fieldManager is that of the helm command, so that it and kelp can take turns at a release.
const fieldManager = "helm"

// earlierManagers are the names of the binary, which earlier versions of kelp used as the field manager.
var earlierManagers = []string{"kelp", "kelp.next", "kelp.previous"}

// renameManagers gives the fields that earlier versions applied to fieldManager. Otherwise they would
// conflict with the helm command, and stay when the chart no longer has them.
func (r Request) renameManagers(ctx context.Context, client metadata.Interface, objects []Object) error {
	for _, o := range objects {
		if err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
			m, err := r.owned(ctx, client, o)
			if m == nil {
				return err
			}
			entries, changed, err := withOneManager(m.ManagedFields)
			if err != nil || !changed {
				return err
			}
			var patch struct {
				Metadata metav1.ObjectMeta `json:"metadata"`
			}
			patch.Metadata.ResourceVersion, patch.Metadata.ManagedFields = m.ResourceVersion, entries
			text, err := json.Marshal(patch)
			if err == nil {
				_, err = o.in(client).Patch(ctx, o.Name, types.MergePatchType, text, metav1.PatchOptions{FieldManager: fieldManager})
			}
			return err
		}); err != nil {
			return fmt.Errorf("rename field manager of %s: %w", o, err)
		}
	}
	return nil
}

// withOneManager merges the applied fields of earlier managers into the entry of fieldManager. Updates
// keep their manager, because the controllers in kelp's process have the same name.
func withOneManager(entries []metav1.ManagedFieldsEntry) (list []metav1.ManagedFieldsEntry, changed bool, err error) {
	var merged metav1.ManagedFieldsEntry
	fields := fieldpath.NewSet()
	for _, e := range entries {
		earlier := slices.Contains(earlierManagers, e.Manager)
		if e.Operation != metav1.ManagedFieldsOperationApply || e.Subresource != "" || e.FieldsV1 == nil || !earlier && e.Manager != fieldManager {
			list = append(list, e)
			continue
		}
		own := fieldpath.NewSet()
		if err := own.FromJSON(bytes.NewReader(e.FieldsV1.GetRawBytes())); err != nil {
			return nil, false, fmt.Errorf("decode fields of %s: %w", e.Manager, err)
		}
		merged, fields, changed = e, fields.Union(own), changed || earlier
	}
	if !changed {
		return entries, false, nil
	}
	text, err := fields.ToJSON()
	if err != nil {
		return nil, false, fmt.Errorf("encode fields: %w", err)
	}
	merged.Manager, merged.FieldsV1 = fieldManager, metav1.NewFieldsV1(string(text))
	return append(list, merged), true, nil
}
