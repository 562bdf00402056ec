package manifests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/apis"
)

// prune deletes the objects of an Addon that are not in keep and that no other Addon lists. The
// Addons in ignore do not count: this one and those that are deleted together with it. It returns the
// deleted objects and those that remain in the Addon. A pass deletes no data of claims: see spareData.
func (r *Reconciler) prune(ctx context.Context, of Addon, keep []Ref, ignore ...string) (pruned, remaining []Ref, err error) {
	inventory := without(of.Objects, keep)
	if of.Server == "" && isPackaged(of.File) {
		inventory = slices.DeleteFunc(inventory, containsOthers) // these can be objects of users
	}
	if len(inventory) == 0 {
		return nil, nil, nil
	}
	// Another server may have listed an object since the pass started.
	addons, err := r.cluster.addonsForPruning(ctx, of.Name)
	if err != nil {
		return nil, inventory, err
	}
	keep = slices.Clone(keep)
	objects := map[string][]Ref{}
	sparesData := r.server != "" // not for packaged objects, or if a user has named the Addon to delete
	for name, a := range addons {
		if !sparesData || !a.keepsData() {
			objects[name] = a.Objects
		}
	}
	maps.Copy(objects, r.desired) // also of files whose Addon could not be written
	for name, refs := range objects {
		if !slices.Contains(ignore, name) {
			keep = append(keep, refs...)
		}
	}
	unused, remaining := splitPrunable(inventory, keep)
	if len(unused) == 0 {
		return nil, remaining, nil
	}
	deletable := unused
	if sparesData {
		deletable, err = r.spareData(ctx, of, unused, keep, addons)
	}
	if err == nil {
		err = r.confirmUnused(unused)
	}
	if err == nil {
		pruned, err = r.deleteAll(ctx, deletable, of)
	}
	if err != nil {
		return nil, append(remaining, unused...), err
	}
	return pruned, remaining, nil
}

// pruneMissing deletes the Addons of deleted files with their objects. Files that are missing for
// another reason become orphaned. It reports whether something must be retried.
func (r *Reconciler) pruneMissing(ctx context.Context) (incomplete bool, err error) {
	var deleted []string
	for _, name := range slices.Sorted(maps.Keys(r.known)) {
		a := r.known[name]
		var err error
		switch {
		case r.replaces(a):
			err = r.cluster.deleteAddon(ctx, name)
		case a.Server != r.server || r.present[a.File] || a.keepsData():
		case r.source.applied(a.File):
			deleted = append(deleted, name)
		case r.server != "" && a.State != apis.AddonOrphaned:
			err = r.orphan(ctx, a)
		}
		if err != nil {
			log.G(ctx).WithError(err).WithField("path", a.File).Log(levelOf(err), "failed to update addon of missing manifest")
			incomplete = true
		}
	}
	for _, name := range deleted {
		a := r.known[name]
		if a.State == apis.AddonSkipped || skipped(r.dir, a.File) {
			a.Objects = nil // objects of a skipped file are left alone
		}
		pruned, err := r.deleteWithObjects(ctx, a, deleted)
		if err != nil {
			log.G(ctx).WithError(err).WithField("path", a.File).Warn("failed to prune objects of deleted manifest")
			incomplete = true
			continue
		}
		log.G(ctx).WithField("path", a.File).WithField("count", len(pruned)).Info("pruned objects of deleted manifest")
		delete(r.known, name)
		delete(r.done, a.File)
	}
	if len(deleted) == 0 {
		return incomplete, nil
	}
	return incomplete, r.updateRecord()
}

// replaces reports whether this server has written its own Addon for a file whose old Addon has no
// server.
func (r *Reconciler) replaces(a Addon) bool {
	own, written := r.done[a.File]
	return written && own.Hash == a.Hash && r.server != "" && a.Server == "" && !isPackaged(a.File)
}

// orphan marks an Addon whose file is missing but was not deleted.
func (r *Reconciler) orphan(ctx context.Context, a Addon) error {
	a.State, a.Applied = apis.AddonOrphaned, time.Now()
	a.Message = fmt.Sprintf("%s does not exist on server %s, but was not deleted there: the manifests directory is new or was emptied, or the cluster was restored; the objects are kept", a.File, a.Server)
	log.G(ctx).WithField("path", a.File).WithField("count", len(a.Objects)).Warn("kept objects of missing manifest")
	return r.cluster.reportAddon(ctx, a, a.Message)
}

// deleteWithObjects deletes an Addon and its objects, which it returns. The Addons in ignore are
// deleted together with it. The Addon is deleted last, because it lists the objects.
func (r *Reconciler) deleteWithObjects(ctx context.Context, a Addon, ignore []string) (pruned []Ref, err error) {
	if pruned, _, err = r.prune(ctx, a, nil, ignore...); err != nil {
		return nil, err
	}
	return pruned, r.cluster.deleteAddon(ctx, a.Name)
}

// deleteAll deletes objects of an Addon in the reverse order of their creation. It returns them, without
// those that are not from its manifest.
func (r *Reconciler) deleteAll(ctx context.Context, refs []Ref, of Addon) (deleted []Ref, err error) {
	var errs []error
	foreign := make([]bool, len(refs))
	for _, group := range inPhases(refs, true) {
		errs = append(errs, inParallel(group, func(i int) error {
			err := r.cluster.delete(ctx, refs[i], of)
			foreign[i] = errors.Is(err, errForeign)
			if !foreign[i] {
				return err
			}
			log.G(ctx).WithField("path", of.File).WithField("name", refs[i]).Warn("kept object that another program has created")
			return nil
		}))
	}
	for i, ref := range refs {
		if !foreign[i] {
			deleted = append(deleted, ref)
		}
	}
	return deleted, errors.Join(errs...)
}

// inParallel calls do for each index, at most maxRequests at a time, and joins the errors in order.
func inParallel(indices []int, do func(i int) error) error {
	errs := make([]error, len(indices))
	var all errgroup.Group
	all.SetLimit(maxRequests)
	for n, i := range indices {
		all.Go(func() error {
			errs[n] = do(i)
			return nil
		})
	}
	_ = all.Wait() // it has no errors
	return errors.Join(errs...)
}
