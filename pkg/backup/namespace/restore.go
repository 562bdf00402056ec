package namespace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// patience is how long a restore waits for a deletion, a binding or a webhook.
const patience = 2 * time.Minute

// Request describes a restore.
type Request struct {
	Namespace string
	// DryRun only reads. Its results do not include what admission would reject.
	DryRun bool
	// AllowEmpty gives new volumes to claims whose data is gone.
	AllowEmpty bool
	// Prefer chooses between the backups of the snapshot and the newest copies. The default is the newest.
	Prefer copies.Preference
	// RollBack also replaces the data of claims that keep their volumes, and implies copies.PreferBackup.
	RollBack bool
	// KeepNewerData lets older images start on data that newer images have written.
	KeepNewerData bool
	// History says which images have run since the snapshot.
	History *History
	planning.Questions

	API      kubeclient.Set
	Volumes  *volumes.Cluster
	Progress progress.Func
}

// run is a restore in progress.
type run struct {
	Request
	index
	state      State
	app        app
	items      []*item // in the order of creation
	dependents map[types.UID][]*item
	isPlanned  bool
}

// Restore creates what a namespace lacks of a state, and returns a result for each object. The failure of one
// object is in its result, and does not stop the others. A *versions.Error means that nothing was changed.
func Restore(ctx context.Context, s State, request Request) (_ []Result, err error) {
	r := &run{Request: request, state: s, app: appOf(request.Namespace, s.Objects)}
	r.Prefer = cmp.Or(r.Prefer, copies.PreferNewest)
	if r.RollBack {
		r.Prefer = copies.PreferBackup
	}
	if r.items, r.index, err = selectItems(r.Namespace, s.Objects); err != nil {
		return nil, err
	}
	if err := r.plan(ctx); err != nil {
		return nil, err
	}
	for _, it := range r.items {
		getsVolume := it.volume != nil && slices.Contains([]volumeAction{rebind, recreate, refill}, it.volume.action)
		it.outlasts = getsVolume && r.staysNewer(it)
	}
	if !r.DryRun {
		if err := r.perform(ctx); err != nil {
			return nil, err
		}
	}
	return r.results(), ctx.Err()
}

// plan decides about all objects. Unless it may have to stop, it creates the namespace at once, before a HelmChart does.
func (r *run) plan(ctx context.Context) error {
	later, err := r.laterStates(ctx) // while a namespace that is being deleted still has its workloads
	if err != nil {
		return err
	}
	mayStop := r.RollBack || len(r.downgrades(later, nil)) > 0
	exists, err := r.awaitNamespace(ctx)
	if err != nil {
		return err
	}
	if root := r.items[0]; !exists && !r.DryRun && !mayStop {
		if err := r.createNamespace(ctx); err != nil {
			return err
		}
		exists = root.outcome != Created
	}
	if err := r.observe(ctx, exists); err != nil {
		return err
	}
	r.isPlanned = true
	r.withhold(exists)
	if err := r.guardRoles(ctx); err != nil {
		return err
	}
	if err := r.planVolumes(ctx); err != nil {
		return err
	}
	if r.RollBack {
		if err := r.planRollBack(ctx); err != nil {
			return err
		}
	}
	if err := r.checkVersions(ctx, later); err != nil {
		return err
	}
	return r.confirmReplicas()
}

func (r *run) createNamespace(ctx context.Context) error {
	if r.items[0].outcome != "" {
		return nil
	}
	if err := r.create(ctx, r.items[0]); err != nil {
		return fmt.Errorf("create namespace %s: %w", r.Namespace, err)
	}
	return nil
}

// perform creates the objects. If data is to be replaced, no workload is created before that has succeeded.
func (r *run) perform(ctx context.Context) error {
	r.Progress.Stepf("restoring namespace %s", r.Namespace)
	if err := r.createNamespace(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(r.items, func(it *item) bool { return it.rollsBack && it.uid == "" }) {
		r.createAll(ctx, slices.DeleteFunc(slices.Clone(r.items[1:]), func(it *item) bool { return it.phase() > phaseClaims }))
		r.Confirm = nil // it is too late to cancel without a change
	}
	if err := r.rollBack(ctx); err != nil {
		return err
	}
	r.createAll(ctx, r.items[1:])
	r.items[0].err = r.finish(ctx, r.items[0])
	return nil
}

// createAll repeats what may still succeed: the pods of a webhook can be among the workloads.
func (r *run) createAll(ctx context.Context, items []*item) {
	r.dependents = map[types.UID][]*item{}
	for _, it := range r.items {
		for _, owner := range it.GetOwnerReferences() {
			r.dependents[owner.UID] = append(r.dependents[owner.UID], it)
		}
	}
	if r.attempt(ctx, items) != nil {
		limited, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		// The items keep their errors. The limit does not end an attempt, which may copy volumes.
		_ = poll.Retry(limited, "", poll.Backoff{Min: time.Second, Max: 5 * time.Second}, func(context.Context) error { return r.attempt(ctx, items) })
	}
}

var errHeld = errors.New("it could create an empty volume in place of a claim that failed")

// attempt goes through all objects once. It returns an error if another attempt can get further.
func (r *run) attempt(ctx context.Context, items []*item) (again error) {
	afterClaims := slices.IndexFunc(items, func(it *item) bool { return it.phase() > phaseClaims })
	if afterClaims < 0 {
		afterClaims = len(items)
	}
	for _, it := range items[:afterClaims] {
		r.advance(ctx, it)
	}
	r.fillVolumes(ctx)
	lacksClaim := slices.ContainsFunc(items, func(it *item) bool { return it.is(claims) && it.uid == "" && it.outcome != Skipped })
	for _, it := range items[afterClaims:] {
		createsClaims := it.isCustom() || it.is("statefulsets")
		if lacksClaim && createsClaims && it.outcome == "" {
			it.err = errHeld
			continue
		}
		r.advance(ctx, it)
	}
	for _, it := range items {
		if it.err != nil && !isFinal(it.err) && !errors.Is(it.err, errHeld) && ctx.Err() == nil {
			r.Progress.Stepf("retrying %s: %v", it.Entry(), it.err)
			return it.err
		}
	}
	return nil
}

func isFinal(err error) bool {
	return apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || apierrors.IsBadRequest(err) || apierrors.IsNotFound(err)
}

func (r *run) results() (list []Result) {
	for i, it := range r.items {
		if it.err != nil {
			it.end(Failed, "%v", it.err)
		}
		if it.volume != nil && it.volume.action == fail {
			it.end(Failed, "its pods wait: %v", it.volume.Err)
		}
		if i == 0 || it.migrated || it.Namespace == r.Namespace || it.outcome != Unchanged {
			list = append(list, Result{Entry: it.Entry(), Outcome: cmp.Or(it.outcome, Created), Notes: it.notes, OutlastsSnapshot: it.outlasts})
		}
	}
	return list
}
