package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/internal/scheduling"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// groupOf returns the first volume with those that must be copied with it, because a pod uses them
// together. It also returns the pods that can write to them.
func groupOf(list []volumes.Volume, pods []corev1.Pod) (members []volumes.Volume, plans []hook.Plan, err error) {
	members = []volumes.Volume{list[0]}
	for i := 0; i < len(members); i++ {
		for j := range pods {
			pod, v := &pods[j], members[i]
			if pod.Spec.NodeName != v.Node() || !scheduling.Mounts(pod, v.Name()) || slices.ContainsFunc(plans, func(p hook.Plan) bool { return p.Name == pod.Name }) {
				continue
			}
			plan := hook.PlanOfStarting(pod)
			if pod.Status.Phase == corev1.PodRunning {
				if plan, err = hook.PlanOf(pod); err != nil {
					return members, nil, job.Failf("%w", err)
				}
			} else if !slices.ContainsFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), func(c corev1.ContainerStatus) bool { return c.State.Running != nil }) {
				continue
			}
			plans = append(plans, plan)
			for _, other := range list {
				if scheduling.Mounts(pod, other.Name()) && !slices.Contains(members, other) {
					members = append(members, other)
				}
			}
		}
	}
	return members, plans, nil
}

// copyGroup backs up the first volume and the rest of its group. It returns them, and stores their
// results. After an error, it can be called again.
func (b *backupRun) copyGroup(ctx context.Context, left []volumes.Volume, results map[string]outcome) ([]volumes.Volume, error) {
	first := left[0]
	b.showProgress(ctx, first, job.Report{})
	pods, err := b.Kube.CoreV1().Pods(first.Claim.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + first.Node()})
	if err != nil {
		return left[:1], fmt.Errorf("list pods: %w", err)
	}
	members, plans, err := b.groupToFreeze(ctx, left, pods.Items)
	if err != nil {
		return members, err
	}
	var keys []string
	var todo []volumes.Volume
	for _, v := range members {
		if _, done := results[v.PV.Name]; done {
			continue
		}
		if err := b.checkAtRest(ctx, v); job.IsFailure(err) { // before the lock, which a restore holds for long
			results[v.PV.Name] = outcome{err: err}
			continue
		}
		todo, keys = append(todo, v), append(keys, directoryKey(v.Node(), v.Directory()), lockKey(repository.Record{Volume: v.PV.Name}))
	}
	if len(todo) == 0 {
		return members, nil
	}
	ctx, interrupt := context.WithCancelCause(ctx)
	defer interrupt(nil)
	release, err := b.lockGroup(ctx, first.Claim.Namespace, plans, keys, interrupt)
	if err != nil {
		return members, err
	}
	defer release()
	endTurn, err := b.turns.take(ctx, plans, b.Repositories.List)
	if err != nil {
		return members, err
	}
	defer endTurn()
	if err := fitHooks(plans, b.hooks.left(first.Claim.Namespace)); err != nil {
		return members, err
	}
	j, repositories := job.Job{Kind: job.Backup, Set: b.request.Name}, []repository.Record{}
	var earlier [][]repository.Stored
	var past []freezePast
	for _, v := range todo {
		if err := b.checkAtRest(ctx, v); err != nil {
			return members, err
		}
		if err := b.checkNotSwapped(ctx, v); err != nil {
			return members, err
		}
		r, err := b.repositoryOf(ctx, v)
		if err != nil {
			return members, err
		}
		all, err := b.recordsOf(ctx, v) // afterwards, because the catalog can have further backups
		if err != nil {
			return members, err
		}
		repositories = append(repositories, r)
		earlier = append(earlier, repository.BackupsOf(all, func(repository.Record) bool { return true }))
		past = append(past, freezePastOf(v, all, time.Now()))
	}
	if err := b.limitFreeze(ctx, plans, past, repositories); err != nil {
		return members, err
	}
	for i, v := range todo {
		r := repositories[i]
		at, err := b.grant(ctx, r, repository.Grant{Machine: v.Node(), Access: repository.AccessAppend, Pods: plans})
		if err != nil {
			return members, err
		}
		at.Directory, at.Path = v.Directory(), v.Path()
		at.History = historyOf(v, r, earlier[i])
		j.Targets = append(j.Targets, at)
	}
	started := time.Now()
	stopClock := b.hooks.start(first.Claim.Namespace, hookTime(plans))
	answer, jobErr := b.Jobs.Run(ctx, first.Node(), j, func(r job.Report) { b.showProgress(ctx, first, r) })
	stopClock()
	b.turns.end(plans, answer, jobErr, b.Jobs.Patience)
	for i, v := range todo {
		repositories[i].Shape = v.Shape()
		result, copyErr := copyAt(answer, i, jobErr)
		result.Backup.Set, result.Backup.Time = b.request.Name, started
		result.Backup.Scheduled, result.Backup.Original = b.request.Scheduled, b.request.Original
		if copyErr == nil {
			copyErr = b.describeDescent(ctx, v, &result.Backup, earlier[i])
		}
		if copyErr = b.recordCopy(ctx, repositories[i], result, copyErr); copyErr == nil {
			copyErr = b.finish(ctx, repositories[i])
		}
		if result.Missing {
			err = errors.New(copyErr.Error()) // the next attempt starts a new repository
		} else if copyErr == nil || job.IsFailure(copyErr) {
			results[v.PV.Name] = outcome{result.Backup, copyErr}
		} else {
			err = copyErr
		}
	}
	return members, err
}

// lockGroup borrows the locks of a group. If that has hooks, the wait counts as their time, because it
// is usually for the same hooks in an earlier backup.
func (b *backupRun) lockGroup(ctx context.Context, namespace string, plans []hook.Plan, keys []string, interrupt context.CancelCauseFunc) (release func(), err error) {
	borrower := &lockHolder{interrupt: interrupt}
	if hookTime(plans) == 0 {
		return b.locks.wait(ctx, borrower, keys)
	}
	left := b.hooks.left(namespace)
	stopClock := b.hooks.start(namespace, left)
	defer stopClock()
	ctx, cancel := context.WithTimeoutCause(ctx, left, job.Failf("an earlier backup of the volume is still running"))
	defer cancel()
	return b.locks.wait(ctx, borrower, keys)
}

// checkAtRest returns a failure if the directory of a volume is not the current one, or not for long.
func (b *backupRun) checkAtRest(ctx context.Context, v volumes.Volume) error {
	op, err := b.Operations.Get(ctx, operation.TransferName(v.Name()))
	if err != nil {
		return err
	}
	if op.Active() {
		return job.Failf("%w", operation.BusyError{Running: op})
	}
	now, err := b.Kube.CoreV1().PersistentVolumes().Get(ctx, v.PV.Name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read PersistentVolume: %w", err)
	}
	if node := volumedir.NodeOf(now); node != v.Node() {
		return job.Failf("the volume has moved to node %s meanwhile", node)
	}
	return b.checkNotMixed(ctx, op)
}

// checkNotSwapped returns an error while the directory can have the data of a transfer that was undone, or
// lacks the stamp of a transfer that has succeeded.
func (b *backupRun) checkNotSwapped(ctx context.Context, v volumes.Volume) error {
	pending, err := b.Operations.AwaitsUndo(ctx, v.Node(), v.Directory())
	if pending {
		return fmt.Errorf("node %s has not undone an interrupted restore yet", v.Node())
	}
	if err != nil {
		return err
	}
	if pending, err = b.Operations.AwaitsRelease(ctx, v.Node(), v.Directory()); pending {
		return fmt.Errorf("node %s has not finished an interrupted restore or move yet", v.Node())
	}
	return err
}

// copyAt returns the result for one target of a backup job.
func copyAt(r job.Report, i int, jobErr error) (job.Copied, error) {
	switch {
	case jobErr != nil:
		return job.Copied{}, jobErr
	case i >= len(r.Copies):
		return job.Copied{}, job.Failf("the node reported no backup")
	case r.Copies[i].Error != "":
		return r.Copies[i], job.Failf("%s", job.Reason(r.Copies[i].Error))
	}
	c := r.Copies[i]
	c.Backup.Marks = repository.Marks{} // not for the node to say
	c.Backup.Released = false
	c.Backup.NotConsistent = job.Reason(c.Backup.NotConsistent)
	if !restic.ValidID(c.Backup.Base) {
		c.Backup.Base = ""
	}
	if !restic.ValidID(c.Backup.ID) || len(c.Backup.Method) > 20 || c.Backup.Bytes < 0 || c.Backup.Used < 0 {
		return job.Copied{}, job.Failf("the node reported an invalid backup")
	}
	return c, nil
}

// recordCopy ends the grant of a backup job, and records its result.
func (c *controller) recordCopy(ctx context.Context, r repository.Record, result job.Copied, copyErr error) error {
	return c.revoke(ctx, r, copyErr, func(now *repository.Record) {
		now.Created, now.Location, now.Shape = now.Created || result.Created, r.Location, r.Shape
		if result.Missing {
			now.SetMissing()
		}
		if restic.ValidID(result.FirstPass) {
			now.Forgotten = append(now.Forgotten, result.FirstPass)
		}
		if copyErr == nil {
			now.Backups, now.Untidy = append(now.Backups, result.Backup), r.Untidy || result.FirstPass != ""
		}
	})
}
