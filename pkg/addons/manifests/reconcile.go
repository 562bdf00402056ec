package manifests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/semaphore"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kelp-project/kelp/pkg/apis"
)

// task is a file that is applied in a pass.
type task struct {
	file  File
	addon Addon // its objects are pruned if the file no longer contains them
	docs  []entry
	refs  []Ref   // objects that were applied, by index of docs
	errs  []error // by index of docs
	err   error   // all errors of the file

	// unlisted is set if the objects could not be listed in the Addon. They are not applied then.
	unlisted error

	// If err is set, these fields determine what happens next.

	parsed   bool           // the file contains only valid documents
	final    bool           // only a change of the file or of the rejected objects can help
	deleting bool           // only objects that are being deleted prevent the file from being applied
	rejected map[Ref]string // version of each rejected object
}

// objects returns the objects in the file, whether or not they could be applied.
func (t *task) objects() []Ref {
	refs := make([]Ref, len(t.docs))
	for i, doc := range t.docs {
		refs[i] = doc.ref
	}
	return refs
}

// reconcile runs a pass: it applies changed files and prunes deleted ones. It reports whether
// something must be retried.
//
// kelp may be killed at any time. So the Addon lists objects before they are created, and the
// record lists the file. Deletion has the reverse order.
func (r *Reconciler) reconcile(ctx context.Context, files []File) (incomplete bool, err error) {
	r.known, err = r.cluster.addons(ctx)
	switch {
	case apierrors.IsNotFound(err) && (r.server == "" || len(files) == 0):
		r.known = map[string]Addon{} // this pass creates their definition, or does not need it
	case err != nil:
		return true, err
	}
	r.cluster.startPass()
	r.checkPackaged(ctx, files)
	tasks, err := r.tasks(ctx, files)
	if err != nil {
		return true, err
	}
	for _, t := range tasks {
		if err := r.listObjects(ctx, t); err != nil {
			t.unlisted = fmt.Errorf("%s: list %d objects in the Addon: %s", t.file.Path, len(t.docs), brief(err))
			t.err = errors.Join(t.err, t.unlisted)
		}
	}
	if err := r.updateRecord(); err != nil {
		return true, err
	}
	r.applyAll(ctx, tasks)
	r.desired = map[string][]Ref{}
	for _, t := range tasks {
		if !t.file.Skipped && t.file.Err == nil {
			objects := t.objects()
			if t.err != nil { // the file may contain objects that could not be parsed
				objects = merge(t.addon.Objects, objects)
			}
			r.desired[t.addon.Name] = objects
		}
	}
	if err := r.updateKept(ctx); err != nil {
		log.G(ctx).WithError(err).Warn("failed to update addon of objects with data")
		incomplete = true
	}
	for _, t := range tasks {
		if ctx.Err() != nil {
			return true, ctx.Err()
		}
		if err := r.finish(ctx, t); err != nil {
			log.G(ctx).WithError(err).WithField("path", t.file.Path).Log(levelOf(err), "failed to update addon of manifest")
			incomplete = true
		}
		r.remember(t)
		incomplete = incomplete || t.err != nil && !t.final
	}
	remaining, err := r.pruneMissing(ctx)
	return incomplete || remaining, err
}

// tasks returns the files that must be applied.
func (r *Reconciler) tasks(ctx context.Context, files []File) ([]*task, error) {
	var tasks []*task
	r.files, r.present = files, map[string]bool{}
	for _, f := range files {
		r.present[f.Path] = true
		if r.upToDate(f) || r.mustWait(ctx, f) {
			continue
		}
		t := &task{file: f, addon: r.addonOf(f.Path)}
		if !f.Skipped {
			if err := r.readObjects(ctx, t); err != nil {
				return nil, err
			}
			t.refs, t.errs = make([]Ref, len(t.docs)), make([]error, len(t.docs))
		}
		r.unparsed[f.Path] = !f.Skipped && !t.parsed
		tasks = append(tasks, t)
	}
	r.forgetMissing()
	return tasks, nil
}

// readObjects parses the file of a task. A problem of the file is the error of the task. The returned
// error, such as errChanged, ends the pass.
func (r *Reconciler) readObjects(ctx context.Context, t *task) error {
	if t.file.Err != nil {
		t.err = t.file.Err
		return nil
	}
	data, err := t.file.content()
	switch {
	case errors.Is(err, errWriting):
		t.file.Err, t.err = err, err
		return nil
	case err != nil:
		return err
	case isEmpty(data) && len(t.addon.Objects) > 0:
		t.err = fmt.Errorf("%s: %w", t.file.Path, errEmpty)
		return nil
	}
	t.docs, t.err = entriesOf(ctx, t.file.Path, data, r.memory())
	t.parsed = t.err == nil
	return nil
}

// upToDate reports whether this content of the file was applied since kelp started, and its Addon
// is unchanged.
func (r *Reconciler) upToDate(f File) bool {
	a, ok := r.done[f.Path]
	return ok && a.Hash == f.Hash && a.State != apis.AddonFailed && a.State != apis.AddonApplying && (a.State == apis.AddonSkipped) == f.Skipped && a.equal(r.known[a.Name])
}

// addonOf returns the Addon of a file, without objects that were applied from another directory:
// they were not deleted from this one.
func (r *Reconciler) addonOf(path string) Addon {
	a := r.known[addonName(r.server, path)]
	if !r.source.applied(path) {
		a.Objects = nil
	}
	a.Name, a.Server, a.File = addonName(r.server, path), r.server, path
	return a
}

// listObjects adds the objects of the file to its Addon before they are created.
func (r *Reconciler) listObjects(ctx context.Context, t *task) error {
	var objects []Ref
	for i, doc := range t.docs {
		// An object whose kind is not defined yet is applied in a later pass.
		if ref, err := r.cluster.resolve(stubOf(doc.ref)); err == nil {
			t.docs[i].ref, objects = ref, append(objects, ref)
		}
	}
	a, listed := t.addon, r.known[t.addon.Name].Objects
	a.Objects = merge(a.Objects, objects)
	if slices.Equal(a.Objects, listed) {
		t.addon.Objects = a.Objects
		return nil
	}
	a.Hash, a.Applied, a.State, a.Message = t.file.Hash, time.Now(), apis.AddonApplying, ""
	err := r.cluster.saveAddon(ctx, a)
	if err != nil && (r.server != "" || !apierrors.IsNotFound(err)) {
		return err
	}
	t.addon.Objects = a.Objects
	if err != nil {
		return nil // the definition of Addons is one of the packaged manifests
	}
	if kept := without(listed, a.Objects); len(kept) > 0 {
		log.G(ctx).WithField("path", a.File).WithField("name", kept).Warn("kept objects that are not in the manifest, because they were applied from another directory or restored")
	}
	r.known[a.Name] = a
	return nil
}

// updateRecord stores the files of this source: those that exist, and deleted ones whose objects
// are not pruned yet.
func (r *Reconciler) updateRecord() error {
	files := slices.Collect(maps.Keys(r.present))
	for _, a := range r.known {
		if a.Server == r.server && !r.present[a.File] && r.source.applied(a.File) && !a.keepsData() {
			files = append(files, a.File)
		}
	}
	return r.source.setApplied(files)
}

// applyAll applies the documents of all files in phases.
func (r *Reconciler) applyAll(ctx context.Context, tasks []*task) {
	type item struct {
		task *task
		doc  int
	}
	var items []item
	var refs []Ref
	causes := map[*task][]error{}
	for _, t := range tasks {
		causes[t] = make([]error, len(t.docs))
		if t.unlisted != nil {
			causes[t] = []error{t.unlisted}
			continue
		}
		if t.file.Patched && r.rejects(ctx, t, causes[t]) {
			continue
		}
		for i, doc := range t.docs {
			items = append(items, item{t, i})
			refs = append(refs, doc.ref)
		}
	}
	sending := semaphore.NewWeighted(maxSending)
	for _, group := range inPhases(refs, false) {
		_ = inParallel(group, func(i int) error { // errors belong to the files
			t, n := items[i].task, items[i].doc
			size := min(int64(len(t.docs[n].text)), maxSending)
			_ = sending.Acquire(context.WithoutCancel(ctx), size) // fails only if its context is done
			defer sending.Release(size)
			causes[t][n] = r.apply(ctx, t, n)
			return nil
		})
	}
	for _, t := range tasks {
		t.err = errors.Join(t.err, joinFirst(t.errorsByPriority(causes[t])))
		t.classify(causes[t])
		r.rememberJobs(t)
	}
}

// apply applies an object of a file, and records the result in the task.
func (r *Reconciler) apply(ctx context.Context, t *task, n int) error {
	doc := &t.docs[n]
	o, err := doc.object()
	if err == nil && !r.expired(ctx, t, o) {
		_, err = r.cluster.apply(ctx, o)
		doc.ref = refOf(o) // it has its namespace now, if its kind was defined in this pass
	}
	if err != nil {
		t.errs[n] = fmt.Errorf("%s: document %d, line %d: %s: %s", t.file.Path, doc.number, doc.line, doc.ref, brief(err))
		return err
	}
	t.refs[n] = doc.ref
	return nil
}

// rejects reports whether the API server rejects an object of a patched manifest. Then none of its
// objects is applied. It sets the errors of the objects, by index of docs.
func (r *Reconciler) rejects(ctx context.Context, t *task, causes []error) bool {
	for i, doc := range t.docs {
		o, err := doc.object()
		if err == nil {
			err = r.cluster.check(ctx, o)
		}
		if causes[i] = err; err != nil {
			t.errs[i] = fmt.Errorf("%s: %s with the patch in the ConfigMap %s: %s", t.file.Path, doc.ref, patchesName, brief(err))
		}
	}
	return errors.Join(causes...) != nil
}

// finish prunes objects that are no longer in the file, and updates the Addon.
func (r *Reconciler) finish(ctx context.Context, t *task) error {
	a := t.addon
	a.Hash, a.Applied, a.State, a.Message = t.file.Hash, time.Now(), apis.AddonApplied, ""
	applied := slices.DeleteFunc(slices.Clone(t.refs), func(ref Ref) bool { return ref.Kind == "" })
	var pruned []Ref
	switch {
	case t.file.Skipped:
		a.State = apis.AddonSkipped
	case t.err == nil:
		var remaining []Ref
		pruned, remaining, t.err = r.prune(ctx, t.addon, applied, a.Name)
		a.Objects = merge(applied, remaining)
	default:
		a.Objects = merge(t.addon.Objects, applied)
	}
	if t.err != nil {
		a.State, a.Message = apis.AddonFailed, t.err.Error()
		if t.deleting || errors.Is(t.err, errWriting) || errors.Is(t.err, errChanged) {
			a.State = apis.AddonApplying
		}
	} else if file, ref, found := r.duplicate(a, applied); found {
		a.Message = fmt.Sprintf("%s is also in %s; the last applied file wins", ref, file)
	}
	r.done[a.File] = a
	if a.equal(r.known[a.Name]) {
		return nil
	}
	logResult(ctx, a, len(pruned))
	message := cmp.Or(a.Message, fmt.Sprintf("%d objects, %d pruned", len(a.Objects), len(pruned)))
	if err := r.cluster.reportAddon(ctx, a, message); err != nil {
		delete(r.done, a.File) // retry in the next pass
		return err
	}
	return nil
}

func logResult(ctx context.Context, a Addon, pruned int) {
	entry := log.G(ctx).WithField("path", a.File)
	switch {
	case a.State == apis.AddonFailed:
		entry.WithField("error", a.Message).Warn("failed to apply manifest")
	case a.State == apis.AddonApplying:
		entry.WithField("reason", a.Message).Info("manifest is not applied completely yet")
	case pruned > 0:
		entry.WithField("count", pruned).Info("applied manifest and pruned objects")
	default:
		entry.WithField("count", len(a.Objects)).Debug("applied manifest")
	}
}

// duplicate returns an object of an Addon that another file contains, too, and that file. The same
// file on several servers does not count.
func (r *Reconciler) duplicate(a Addon, refs []Ref) (file string, ref Ref, found bool) {
	own := objectsOf(refs)
	for _, name := range slices.Sorted(maps.Keys(r.known)) {
		other := r.known[name]
		objects := other.Objects
		if desired, ok := r.desired[name]; ok {
			objects = desired
		}
		switch {
		case name == a.Name, other.File == a.File && other.Hash == a.Hash:
			continue
		case other.State == apis.AddonSkipped, other.State == apis.AddonOrphaned, other.Server == r.server && !r.present[other.File]:
			continue
		}
		i := slices.IndexFunc(objects, func(o Ref) bool { return own[objectOf(o)] })
		if i < 0 {
			continue
		}
		if other.Server != r.server && other.Server != "" {
			return other.File + " on " + other.Server, objects[i], true
		}
		return other.File, objects[i], true
	}
	return "", Ref{}, false
}
