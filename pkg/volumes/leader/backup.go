package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
)

// backupRun is the backup of all volumes of a set.
type backupRun struct {
	*controller
	op      *operation.Operation
	request operation.BackupRequest
	total   int
	hooks   *hookClock
	// usedBefore is set if this cluster has backups at the destination.
	usedBefore bool

	mu    sync.Mutex
	set   volumes.Set
	known map[string][]repository.Record // by volume, and by origin
	// diskFailed is set if a snapshot directory could not store a backup, usually because it is full.
	diskFailed bool
}

// backUp creates the set of an operation. Volumes that an earlier leader has added are not copied again.
func (c *controller) backUp(ctx, wanted context.Context, op *operation.Operation) error {
	b := &backupRun{controller: c, op: op, request: *op.Backup, hooks: newHookClock(time.Now), known: map[string][]repository.Record{}}
	b.set = volumes.Set{Name: b.request.Name, Location: b.request.To, Standalone: b.request.Standalone, Started: op.Submitted}
	var byNode map[string][]volumes.Volume
	err := c.retry(wanted, func() (err error) {
		if err = b.store(wanted); err == nil {
			byNode, err = b.plan(wanted)
		}
		return err
	})
	var nodes errgroup.Group
	nodes.SetLimit(parallel)
	for _, list := range byNode {
		nodes.Go(func() error { b.onNode(wanted, list); return nil })
	}
	_ = nodes.Wait() // failures are in the set
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if b.diskFailed { // the datastore and the pods may need the space of the incomplete copies
		_ = c.Operations.Submit(ctx, operation.New(operation.Prune)) // otherwise the next prune deletes them
	}
	slices.SortFunc(b.set.Lacking, func(a, b volumes.Lack) int { return cmp.Compare(a.Claim, b.Claim) })
	b.set.Finished = time.Now()
	if err := errors.Join(err, context.Cause(wanted), c.retry(ctx, func() error { return b.store(ctx) })); err != nil {
		return err
	}
	log.G(ctx).WithField("name", b.set.Name).WithField("count", b.set.Volumes).WithField("size", b.set.Bytes).Info("backed up volumes")
	return nil
}

func (b *backupRun) store(ctx context.Context) error {
	return state.Update(ctx, b.Documents, volumes.SetsDir+"/"+b.set.Name, func(now *volumes.Set) error {
		if now.Finished.IsZero() {
			*now = b.set
		}
		return nil
	})
}

// plan returns the volumes that the set still needs, by node.
func (b *backupRun) plan(ctx context.Context) (map[string][]volumes.Volume, error) {
	all, err := b.Volumes(ctx)
	if err != nil {
		return nil, err
	}
	repositories, err := b.Repositories.List(ctx)
	if err != nil {
		return nil, err
	}
	done := map[string]repository.Backup{}
	for _, r := range repositories {
		if r.Origin() != r.Volume {
			b.known[r.Origin()] = append(b.known[r.Origin()], r)
		}
		b.known[r.Volume] = append(b.known[r.Volume], r)
		if b.atDestination(r) && r.HasBackups() {
			b.usedBefore = true
		}
		if backup, found := r.InSet(b.set.Name); found {
			done[r.Volume] = backup
		}
	}
	place := map[string]int{}
	for i, claim := range b.request.Order {
		place[claim] = i + 1
	}
	slices.SortStableFunc(all, func(x, y volumes.Volume) int { return cmp.Compare(place[x.Name()], place[y.Name()]) })
	byNode := map[string][]volumes.Volume{}
	for _, v := range all {
		byDefault := len(b.request.Claims) == 0 && v.Wanted()
		if !byDefault && !slices.Contains(b.request.Claims, v.Name()) {
			continue
		}
		b.total++
		earlier, isDone := done[v.PV.Name]
		refusal := slices.IndexFunc(b.request.Refused, func(r operation.Refusal) bool { return r.Claim == v.Name() })
		switch {
		case isDone:
			b.set.Add(v, earlier)
		case refusal >= 0:
			reason := b.request.Refused[refusal].Reason
			b.event(ctx, v.Name(), true, "VolumeBackupFailed", fmt.Sprintf("snapshot %s lacks this volume: %s", b.request.Name, reason))
			b.set.Lacking = append(b.set.Lacking, volumes.Lack{Claim: v.Name(), Node: v.Node(), Reason: reason, NoRoom: true})
		default:
			byNode[v.Node()] = append(byNode[v.Node()], v)
		}
	}
	return byNode, nil
}

// onNode backs up the volumes of a node, one group after another.
func (b *backupRun) onNode(ctx context.Context, left []volumes.Volume) {
	var down error
	if gone, _ := b.Gone(ctx, left[0].Node()); gone { // after an error, the jobs find out
		down = fmt.Errorf("node %s %w: run kelp volume restore --lost", left[0].Node(), job.ErrGone)
	}
	pods, err := b.Kube.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + left[0].Node()})
	if err == nil { // otherwise each group reports it
		left = inTurns(left, pods.Items)
	}
	for len(left) > 0 && ctx.Err() == nil {
		members, results, err := left[:1], map[string]outcome{}, down
		if down == nil {
			_ = b.retry(ctx, func() error {
				if members, err = b.copyGroup(ctx, left, results); errors.Is(err, job.ErrUnreachable) {
					down = err
					return nil
				}
				return err
			})
		}
		for _, v := range members {
			result, found := results[v.PV.Name]
			if !found {
				result.err = cmp.Or(err, context.Cause(ctx))
			}
			b.add(ctx, v, result)
		}
		left = slices.DeleteFunc(slices.Clone(left), func(v volumes.Volume) bool { return slices.Contains(members, v) })
	}
}

// outcome is the backup of a volume, or why there is none.
type outcome struct {
	backup repository.Backup
	err    error
}

// add adds a volume to the set, or to what it lacks.
func (b *backupRun) add(ctx context.Context, v volumes.Volume, result outcome) {
	if ctx.Err() != nil && result.err != nil {
		return
	}
	if result.err != nil && b.wasGivenUp(ctx, v) {
		return
	}
	if result.err != nil {
		log.G(ctx).WithError(result.err).WithField("name", v.Name()).WithField("node", v.Node()).Warn("failed to back up volume")
		b.event(ctx, v.Name(), true, "VolumeBackupFailed", fmt.Sprintf("snapshot %s lacks this volume: %v", b.request.Name, result.err))
	} else if result.backup.FreezeFailed() {
		b.event(ctx, v.Name(), true, "VolumeBackupNotConsistent", "the backup in "+b.request.Name+" is "+result.backup.Caveat())
	} else if requested := v.Shape().Bytes; result.backup.Used > requested {
		b.event(ctx, v.Name(), true, "VolumeLargerThanRequested", fmt.Sprintf("the volume uses %s, and its claim requests %s", printable.Quantity(result.backup.Used), printable.Quantity(requested)))
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if result.err != nil {
		b.set.Lacking = append(b.set.Lacking, volumes.Lack{Claim: v.Name(), Node: v.Node(), Reason: job.Reason(result.err.Error())})
		onDisk := errors.As(result.err, new(storageError)) && !b.request.To.InBucket()
		b.diskFailed = b.diskFailed || onDisk
	} else {
		b.set.Add(v, result.backup)
	}
}

// wasGivenUp reports whether the owner has deleted or excluded a claim since the plan. A snapshot reads the
// datastore after the volumes, so it does not lack that one.
func (b *backupRun) wasGivenUp(ctx context.Context, v volumes.Volume) bool {
	if len(b.request.Claims) > 0 {
		return false
	}
	wanted, err := retention.For(b.Cluster).IsWanted(ctx, v)
	return err == nil && !wanted
}

func (b *backupRun) showProgress(ctx context.Context, v volumes.Volume, r job.Report) {
	b.mu.Lock()
	done := b.set.Volumes + len(b.set.Lacking)
	b.mu.Unlock()
	b.show(ctx, b.op, "%d of %d volumes done, backing up %s%s", done, b.total, v.Name(), copiedSoFar(r))
}
