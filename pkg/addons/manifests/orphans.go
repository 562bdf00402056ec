package manifests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

// maxNamed limits the objects in the message of an Addon.
const maxNamed = 10

// keepsData reports whether the Addon lists the objects with data that have left a file. No pass prunes these.
func (a Addon) keepsData() bool { return apis.KeepsData(a.Name, a.Server) }

// spareData returns the unused objects of an Addon that kelp may delete. The others move to an orphaned Addon. Wanted
// are the objects that other files contain.
func (r *Reconciler) spareData(ctx context.Context, of Addon, unused, wanted []Ref, addons map[string]Addon) ([]Ref, error) {
	holders, err := r.cluster.holders(ctx)
	if err != nil {
		return nil, fmt.Errorf("kept objects that may contain data: %w", err)
	}
	leaving := objectsOf(unused)
	for _, a := range addons {
		maps.Copy(leaving, objectsOf(without(a.Objects, wanted)))
	}
	spared := withDataOf(unused, holders, leaving, len(r.desired[of.Name]) == 0)
	kept := Addon{Name: of.Name + apis.KeptDataSuffix, Server: of.Server, File: of.File}
	if len(without(spared, addons[kept.Name].Objects)) == 0 {
		return without(unused, spared), nil
	}
	kept.Objects = merge(addons[kept.Name].Objects, spared)
	if err := r.reportKept(ctx, kept); err != nil {
		return nil, err
	}
	log.G(ctx).WithField("path", of.File).WithField("name", spared).Warn("kept objects with data that are no longer in their manifest")
	return without(unused, spared), nil
}

// withDataOf returns the holders among the unused objects of a file, and what the holders that have left any file need
// to run on unchanged. A NetworkPolicy that a person removes alone from a file is pruned, because it may allow access.
func withDataOf(unused []Ref, holders map[Ref]holder, leaving map[Ref]bool, fileIsEmpty bool) []Ref {
	ofThisFile, needed, protected := objectsOf(unused), map[Ref]bool{}, map[string]bool{}
	for r, h := range holders {
		if !leaving[r] {
			continue
		}
		needed[r] = true
		maps.Copy(needed, objectsOf(h.inputs))
		mayRunPods := r.Kind != claimKind && r.Kind != volumeKind
		if mayRunPods && (fileIsEmpty || ofThisFile[r]) {
			protected[h.namespaceOfPods(r)] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(unused), func(r Ref) bool {
		protects := r.Kind == "NetworkPolicy" && (protected[r.Namespace] || protected[metav1.NamespaceAll])
		return !protects && !needed[objectOf(r)]
	})
}

// namespaceOfPods returns where a holder can run pods. For a cluster-scoped owner or definition, that is any namespace.
func (h holder) namespaceOfPods(r Ref) string {
	if r.Kind == "Namespace" {
		return r.Name
	}
	return cmp.Or(h.releaseNamespace, r.Namespace)
}

// reportKept writes an Addon for which keepsData is true, or deletes it if it has no objects.
func (r *Reconciler) reportKept(ctx context.Context, a Addon) error {
	if len(a.Objects) == 0 {
		return r.cluster.deleteAddon(ctx, a.Name)
	}
	var names []string
	for _, ref := range a.Objects[:min(len(a.Objects), maxNamed)] {
		names = append(names, ref.String())
	}
	if more := len(a.Objects) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	a.State, a.Applied = apis.AddonOrphaned, time.Now()
	a.Message = "kept for the data of bound claims: " + strings.Join(names, ", ")
	return r.cluster.reportAddon(ctx, a, a.Message)
}

// updateKept removes the objects that are in a file again, or that a person has deleted, from the Addons of this
// server for which keepsData is true.
func (r *Reconciler) updateKept(ctx context.Context) error {
	var errs []error
	for _, a := range r.known {
		if !a.keepsData() || a.Server != r.server {
			continue
		}
		left, err := r.existing(ctx, without(a.Objects, r.inFiles()))
		if err == nil && (len(left) < len(a.Objects) || a.State != apis.AddonOrphaned) {
			a.Objects = left
			err = r.reportKept(ctx, a)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// inFiles returns the objects that the files of all servers contain.
func (r *Reconciler) inFiles() (refs []Ref) {
	for name, a := range r.known {
		_, isRead := r.desired[name]
		isDeleted := a.Server == r.server && !r.present[a.File]
		if !isRead && !isDeleted && a.State != apis.AddonOrphaned && !a.keepsData() {
			refs = append(refs, a.Objects...)
		}
	}
	for _, objects := range r.desired {
		refs = append(refs, objects...)
	}
	return refs
}

func (r *Reconciler) existing(ctx context.Context, refs []Ref) (found []Ref, _ error) {
	for _, ref := range refs {
		version, err := r.cluster.version(ctx, objectOf(ref))
		if err != nil && !meta.IsNoMatchError(err) {
			return nil, err
		}
		if version != "" {
			found = append(found, ref)
		}
	}
	return found, nil
}
