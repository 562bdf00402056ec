package manifests

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/apis"
)

// expired reports whether an object is a Job that was applied from the same content of the file,
// and that was deleted after its ttlSecondsAfterFinished. Creating it again would run it again.
func (r *Reconciler) expired(ctx context.Context, t *task, o *unstructured.Unstructured) bool {
	_, hasTTL, _ := unstructured.NestedFieldNoCopy(o.Object, "spec", "ttlSecondsAfterFinished")
	applied := t.addon.State == apis.AddonApplied || r.jobs[refOf(o)] == t.file.Hash
	if !hasTTL || o.GetKind() != "Job" || t.addon.Hash != t.file.Hash || !applied {
		return false
	}
	version, err := r.cluster.version(ctx, refOf(o))
	return err == nil && version == ""
}

// rememberJobs records the Jobs that were applied from a file.
func (r *Reconciler) rememberJobs(t *task) {
	for _, ref := range t.refs {
		if ref.Kind == "Job" {
			r.jobs[ref] = t.file.Hash
		}
	}
}
