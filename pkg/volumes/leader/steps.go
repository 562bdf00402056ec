package leader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// mover takes one step of a transfer. The changes of its copy count when it is saved.
type mover struct {
	c  *controller
	op *operation.Operation
	operation.Transfer
}

func (m *mover) save(ctx context.Context) error {
	saved := m.Transfer
	return m.c.record(ctx, m.op, func(o *operation.Operation) { o.Transfer = &saved })
}

func (m *mover) take(ctx context.Context) error {
	switch m.Step {
	case operation.StepInspect:
		return m.inspect(ctx)
	case operation.StepStage:
		return m.stageData(ctx)
	case operation.StepStop:
		return m.stop(ctx)
	case operation.StepCopy:
		if m.op.Kind == operation.Move {
			return m.pass(ctx, false)
		}
		return nil
	case operation.StepSwap:
		return m.swap(ctx)
	case operation.StepBind:
		return m.bind(ctx)
	case operation.StepStart:
		return m.start(ctx)
	case operation.StepClean:
		return m.clean(ctx)
	case operation.StepUndo:
		return m.undo(ctx)
	}
	return job.Failf("the version of kelp on the leader has no step %q", m.Step)
}

// on runs a job for the directory on a node. It returns ErrGone if that has left the cluster.
func (m *mover) on(ctx context.Context, node string, kind job.Kind) (job.Report, error) {
	gone, err := m.c.Gone(ctx, node)
	if err != nil {
		return job.Report{}, err
	}
	if gone || node == m.Source && m.Lost {
		return job.Report{}, job.Failf("node %s %w", node, job.ErrGone)
	}
	release, err := m.c.locks.acquire(ctx, m.Directory)
	if err != nil {
		return job.Report{}, err
	}
	defer release()
	r, err := m.c.Jobs.Run(ctx, node, m.job(kind), nil)
	if errors.Is(err, job.ErrUnreachable) {
		err = fmt.Errorf("%w; if it is lost, run kelp node evict %s, then kelp volume restore --lost", err, node)
	}
	return r, err
}

// job returns a job for the directory.
func (m *mover) job(kind job.Kind) job.Job {
	j := job.Job{Kind: kind, Operation: m.op.ID, Targets: []job.Target{{Directory: m.Directory, Path: m.SourcePath}}}
	j.Origin = volumedir.Origin{Claim: m.Claim, Reason: volumedir.DataReplaced, Shape: m.Shape}
	j.IfMissing = m.KeepsExisting(time.Now())
	switch m.op.Kind {
	case operation.Move:
		j.Origin.Reason = volumedir.VolumeMoved
	case operation.Undelete:
		j.IDs = []string{m.Entry}
	}
	return j
}

// ifThere is on, for a job that is not needed on a node that is gone.
func (m *mover) ifThere(ctx context.Context, node string, kind job.Kind) error {
	if node == "" {
		return nil
	}
	if _, err := m.on(ctx, node, kind); !errors.Is(err, job.ErrGone) {
		return err
	}
	return nil
}

// start lets pods use the new directory. Those that wait on another node are deleted.
func (m *mover) start(ctx context.Context) error {
	m.c.show(ctx, m.op, "starting the pods on node %s", m.Target)
	if err := m.ifThere(ctx, m.Target, job.Release); err != nil {
		return err
	}
	return m.replaceStrays(ctx)
}

func (m *mover) replaceStrays(ctx context.Context) error {
	if err := m.deletePods(ctx, func(node string) bool { return node != m.Target }); err != nil {
		return err
	}
	return m.createPods(ctx, m.Target)
}

// clean moves the old data to the trash. The volume works without that, so a node that fails only leaves a note.
func (m *mover) clean(ctx context.Context) error {
	m.c.show(ctx, m.op, "moving the old data to the trash")
	err := m.c.retry(ctx, func() error {
		err := m.checkTarget(ctx)
		if err == nil {
			_, err = m.on(ctx, m.Target, job.Clean)
		}
		// After a restore of the cluster, or without the target, the old copy may be the only one.
		if err == nil && m.Source != m.Target && !m.Kept && m.op.Epoch == m.c.epoch.ID {
			err = m.ifThere(ctx, m.Source, job.Remove)
		}
		return errors.Join(err, m.dropRepositories(ctx))
	})
	if err != nil {
		m.AddNote("the old data was not moved to the trash: " + err.Error())
	}
	return m.replaceStrays(ctx) // the scheduler may not have seen the new PersistentVolume at once
}

// checkTarget returns a failure if the new directory is gone, for example with its disk.
func (m *mover) checkTarget(ctx context.Context) error {
	r, err := m.on(ctx, m.Target, job.Inspect)
	if problem := r.Volume.Problem(); err == nil && problem != "" {
		return job.Failf("on node %s, %s", m.Target, job.Reason(problem))
	}
	return err
}

// undo restores the state before the transfer.
func (m *mover) undo(ctx context.Context) error {
	m.c.show(ctx, m.op, "undoing the %s: %s", m.op.Kind, m.Cause)
	if m.Failed == operation.StepInspect {
		return nil // nothing has happened
	}
	tidy := func() error {
		// A snapshot can contain a transfer that went on afterwards. Then pods have used the new directory.
		if m.op.Epoch == m.c.epoch.ID {
			if err := m.ifThere(ctx, m.Target, job.Undo); err != nil {
				return err
			}
		}
		return m.ifThere(ctx, m.Target, job.Clean)
	}
	if stopped := m.Failed != operation.StepStage; stopped {
		if m.Source == m.Target { // the old directory must be back before the pods
			if err := tidy(); err != nil {
				return err
			}
		}
		if err := m.ifThere(ctx, m.Source, job.Release); err != nil {
			return err
		}
		if err := m.createPods(ctx, m.Source); err != nil || m.Source == m.Target {
			return err
		}
	}
	if err := errors.Join(tidy(), m.dropRepositories(ctx)); err != nil && ctx.Err() == nil {
		m.Cause += "; the partial copy was not deleted: " + err.Error()
	}
	return nil
}
