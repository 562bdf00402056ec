package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// runCleanups does what transfers have postponed, until ctx is done. Without cleanups, it sleeps.
func (c *controller) runCleanups(ctx context.Context) error {
	loop := poll.Loop{Changed: c.cleanupsChanged, Warning: "failed to clean up after volume operation, retrying"}
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		all, err := c.Operations.Cleanups(ctx)
		if len(all) == 0 {
			return 0, err
		}
		var failed []error
		for _, left := range all {
			err := c.cleanUp(ctx, left)
			if err != nil && !errors.Is(err, job.ErrUnreachable) {
				failed = append(failed, fmt.Errorf("claim %s on node %s: %w", left.Transfer.Claim, left.Node, err))
			}
		}
		return 3 * c.Jobs.Pause, errors.Join(failed...)
	})
}

// moverOf returns a mover for the jobs and pods of a cleanup. It cannot be saved.
func (c *controller) moverOf(left operation.Cleanup) *mover {
	op := operation.Operation{Name: operation.TransferName(left.Transfer.Claim), ID: left.Operation, Kind: left.Kind, Epoch: left.Epoch, Submitted: left.Submitted}
	m := &mover{c, &op, left.Transfer}
	m.Pods = left.Pods
	return m
}

// cleanUp makes one attempt at a cleanup. While the claim has a transfer, that does what it needs itself.
func (c *controller) cleanUp(ctx context.Context, left operation.Cleanup) error {
	m := c.moverOf(left)
	gone, err := c.Gone(ctx, left.Node)
	if err != nil || (!gone && m.isSilent(ctx, left.Node)) {
		return err
	}
	release, free := c.locks.try(directoryKey(left.Node, m.Directory))
	if !free {
		return nil
	}
	defer release()
	if op, err := c.Operations.Get(ctx, m.op.Name); err != nil || op.Active() {
		return err
	}
	home := ""
	if !gone {
		home = left.Node
		if err := m.cleanUpOn(ctx, left.Site()); err != nil {
			return err
		}
	}
	if err := m.createPods(ctx, home); err != nil {
		return err
	}
	return c.Operations.ChangeCleanup(ctx, left, func(now *operation.Cleanup) {
		now.Jobs = nil
		now.Pods = nil
	})
}

// cleanUpOn runs the postponed jobs on a node that is back, and returns nil if the pods can be created.
func (m *mover) cleanUpOn(ctx context.Context, at operation.Site) error {
	name := at.Node
	found, err := m.c.hastyJobs().Run(ctx, name, m.job(at, job.Inspect), nil)
	if err != nil {
		return err
	}
	if found.Unmounted != "" { // each job would succeed without an effect
		return errors.New(job.Reason(found.Unmounted))
	}
	if err := m.c.catchUp(ctx, m.c.hastyJobs(), name, m.Directory); err != nil || len(m.Pods) == 0 {
		return err
	}
	node, err := m.c.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err == nil && machines.IsLost(node) {
		return errors.New("the node is still out of service")
	}
	return err
}

// catchUp runs the postponed jobs for a directory on a node. The caller must have its lock.
func (c *controller) catchUp(ctx context.Context, jobs job.Caller, node, directory string) error {
	all, err := c.Operations.Cleanups(ctx)
	if err != nil {
		return err
	}
	for _, left := range all {
		if !left.IsFor(node, directory) {
			continue
		}
		for _, kind := range left.Jobs {
			if err := c.runPostponed(ctx, jobs, left, kind); err != nil {
				return err
			}
		}
	}
	return nil
}

// runPostponed runs one job of a cleanup if that is still safe, and strikes it off.
func (c *controller) runPostponed(ctx context.Context, jobs job.Caller, left operation.Cleanup, kind job.Kind) (err error) {
	m := c.moverOf(left)
	safe := true
	switch {
	case left.Epoch != c.epoch.ID: // the cleanup is from a snapshot, and pods may have used either directory since
		safe = kind != job.Undo && kind != job.Remove
	case kind == job.Remove:
		safe, err = m.isSourceObsolete(ctx)
	}
	if err == nil && safe {
		_, err = jobs.Run(ctx, left.Node, m.job(left.Site(), kind), nil)
	}
	if err != nil {
		return err
	}
	return c.Operations.ChangeCleanup(ctx, left, func(now *operation.Cleanup) {
		now.Jobs = slices.DeleteFunc(now.Jobs, func(other job.Kind) bool { return other == kind })
	})
}

// isSourceObsolete reports whether the target of a finished transfer still has the volume. Otherwise the
// directory on the source can be the best copy, and a running transfer may be about to take it.
func (m *mover) isSourceObsolete(ctx context.Context) (bool, error) {
	if op, err := m.c.Operations.Get(ctx, m.op.Name); err != nil || op.Active() {
		return false, err
	}
	pv, err := m.c.Kube.CoreV1().PersistentVolumes().Get(ctx, m.Volume, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil || volumedir.NodeOf(pv) != m.Target || volumedir.ShapeOf(pv).NodePath != m.To().NodePath {
		return false, err
	}
	if m.Source != m.Target { // otherwise the caller has that lock
		release, free := m.c.locks.try(directoryKey(m.Target, m.Directory)) // an inspection would end a backup
		if !free {
			return false, fmt.Errorf("another job uses the volume on node %s", m.Target)
		}
		defer release()
	}
	found, err := m.c.hastyJobs().Run(ctx, m.Target, m.job(m.To(), job.Inspect), nil)
	return found.Volume.State == volumedir.Present, err
}
