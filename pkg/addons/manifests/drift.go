package manifests

import (
	"context"
	"errors"
	"slices"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/health"
)

// objectState says what has happened to a packaged object since kelp applied it.
type objectState int

const (
	objectUnknown  objectState = iota // it could not be read
	objectUnedited                    // it has not changed since it was last known to have no edit
	objectChanged                     // by a user or by a controller
	objectMissing
)

// checkPackaged makes a pass apply the packaged manifests again of which an object was deleted, and
// reports the edits of the objects of the other manifests. There is a pass each resyncInterval. A watch
// would leave users no time to replace an object.
func (r *Reconciler) checkPackaged(ctx context.Context, files []File) {
	if r.server != "" {
		return
	}
	edits := map[Ref]*edit{}
	var problems []error
	for _, f := range files {
		a := r.done[f.Path]
		if a.State != apis.AddonApplied || !r.upToDate(f) {
			continue
		}
		states := make([]objectState, len(a.Objects))
		for i, ref := range a.Objects {
			states[i] = r.cluster.stateOf(ctx, ref)
		}
		if i := slices.Index(states, objectMissing); i >= 0 {
			log.G(ctx).WithField("path", f.Path).WithField("name", a.Objects[i]).Info("creating deleted packaged object again")
			delete(r.done, f.Path)
			continue
		}
		for i, ref := range a.Objects {
			if e := r.currentEdit(ctx, f, ref, states[i]); e != nil {
				edits[ref] = e
				problems = append(problems, e.problem(f.Path, ref))
			}
		}
	}
	r.edits = edits
	health.Report(ctx, health.EditTemporary, errors.Join(problems...))
}

// currentEdit returns the edit of an object of a packaged manifest, or nil. If the object cannot be
// checked, the result of the last pass stays.
func (r *Reconciler) currentEdit(ctx context.Context, f File, ref Ref, state objectState) *edit {
	switch state {
	case objectUnedited:
		return nil
	case objectUnknown:
		return r.edits[ref]
	}
	docs, _ := Parse(f.Path, f.Data) // it was applied, so it is valid
	for _, doc := range docs {
		if found, _ := r.cluster.resolve(doc.Object); found != ref { // its kind was known when it was applied
			continue
		}
		e, err := r.cluster.editOf(ctx, doc.Object)
		if err != nil {
			log.G(ctx).WithError(err).WithField("name", ref).Debug("failed to check packaged object for edits")
			return r.edits[ref]
		}
		return e
	}
	return nil
}

func (c *client) stateOf(ctx context.Context, r Ref) objectState {
	mapping, err := c.mapping(schema.GroupKind{Group: r.Group, Kind: r.Kind}, r.Version)
	if err != nil {
		return objectUnknown
	}
	objects := c.metadata.Resource(mapping.Resource).Namespace(r.Namespace)
	o, err := objects.Get(ctx, r.Name, metav1.GetOptions{ResourceVersion: "0"}) // from the cache of the API server
	if apierrors.IsNotFound(err) {
		o, err = objects.Get(ctx, r.Name, metav1.GetOptions{})
	}
	if apierrors.IsNotFound(err) {
		return objectMissing
	}
	if err != nil {
		return objectUnknown
	}
	if version, _ := c.unedited.Load(r); version == o.ResourceVersion {
		return objectUnedited
	}
	return objectChanged
}
