package manifests

import (
	"context"
	"slices"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kelp-project/kelp/pkg/apis"
)

// forgetIncomplete makes a pass apply the packaged manifests again of which an object was deleted.
// There is a pass each resyncInterval. A watch would leave users no time to replace an object.
func (r *Reconciler) forgetIncomplete(ctx context.Context, files []File) {
	if r.server != "" {
		return
	}
	for _, f := range files {
		a := r.done[f.Path]
		if a.State != apis.AddonApplied || !r.upToDate(f) {
			continue
		}
		if i := slices.IndexFunc(a.Objects, func(o Ref) bool { return r.cluster.missing(ctx, o) }); i >= 0 {
			log.G(ctx).WithField("path", f.Path).WithField("name", a.Objects[i]).Info("creating deleted packaged object again")
			delete(r.done, f.Path)
		}
	}
}

func (c *client) missing(ctx context.Context, r Ref) bool {
	mapping, err := c.mapping(schema.GroupKind{Group: r.Group, Kind: r.Kind}, r.Version)
	if err != nil {
		return false
	}
	objects := c.metadata.Resource(mapping.Resource).Namespace(r.Namespace)
	_, err = objects.Get(ctx, r.Name, metav1.GetOptions{ResourceVersion: "0"}) // from the cache of the API server
	if apierrors.IsNotFound(err) {
		_, err = objects.Get(ctx, r.Name, metav1.GetOptions{})
	}
	return apierrors.IsNotFound(err)
}
