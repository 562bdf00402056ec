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

	"github.com/kelp-project/kelp/pkg/backup/objects"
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
	// Prefer chooses between the backups of the snapshot and newer copies. Without it, Questions can ask.
	Prefer copies.Preference
	planning.Questions

	API      kubeclient.Set
	Volumes  *volumes.Cluster
	Progress progress.Func
}

// run is a restore in progress.
type run struct {
	Request
	index
	set        string  // of the snapshot's volumes, or ""
	items      []*item // in the order of creation
	dependents map[types.UID][]*item
}

// Snapshot is what a restore reads of an objects.Snapshot.
type Snapshot interface {
	Select(ctx context.Context, wanted func(objects.Ref) bool) ([]objects.Object, error)
	VolumeSet() string
}

// Restore creates what a namespace lacks, and returns a result for each object. The failure of one
// object is in its result, and does not stop the others.
func Restore(ctx context.Context, s Snapshot, request Request) ([]Result, error) {
	all, err := s.Select(ctx, func(ref objects.Ref) bool { return mayNeed(request.Namespace, ref) })
	if err != nil {
		return nil, err
	}
	r := &run{Request: request, set: s.VolumeSet()}
	if r.items, r.index, err = selectItems(r.Namespace, all); err != nil {
		return nil, err
	}
	if err := r.plan(ctx); err != nil {
		return nil, err
	}
	if !r.DryRun {
		r.Progress.Stepf("restoring namespace %s", r.Namespace)
		r.createAll(ctx, r.items[1:])
		r.items[0].err = r.finish(ctx, r.items[0])
	}
	return r.results(), ctx.Err()
}

// plan decides about all objects. It creates the namespace at once, before a HelmChart does.
func (r *run) plan(ctx context.Context) error {
	exists, err := r.awaitNamespace(ctx)
	if err != nil {
		return err
	}
	if root := r.items[0]; !exists && !r.DryRun {
		if err := r.create(ctx, root); err != nil {
			return fmt.Errorf("create namespace %s: %w", r.Namespace, err)
		}
		exists = root.outcome != Created
	}
	if err := r.observe(ctx, exists); err != nil {
		return err
	}
	if err := r.guardRoles(ctx); err != nil {
		return err
	}
	return r.planVolumes(ctx)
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
			result := Result{Entry: it.Entry(), Outcome: cmp.Or(it.outcome, Created), Notes: it.notes}
			if v := it.volume; v != nil {
				result.HasNewerData = v.plan.Newer != nil
				result.OutlastsSnapshot = r.outlastsSnapshot(v)
			}
			list = append(list, result)
		}
	}
	return list
}
