package volumes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// mover takes one step of a transfer. The changes of its copy count when it is saved.
type mover struct {
	c  *controller
	op *operation
	transfer
}

func (m *mover) save(ctx context.Context) error {
	saved := m.transfer
	return m.c.record(ctx, m.op, func(o *operation) { o.Transfer = &saved })
}

func (m *mover) take(ctx context.Context) error {
	switch m.Step {
	case stepInspect:
		return m.inspect(ctx)
	case stepStage:
		return m.stageData(ctx)
	case stepStop:
		return m.stop(ctx)
	case stepCopy:
		if m.op.Kind == kindMove {
			return m.pass(ctx, false)
		}
		return nil
	case stepSwap:
		return m.swap(ctx)
	case stepBind:
		return m.bind(ctx)
	case stepStart:
		return m.start(ctx)
	case stepClean:
		return m.clean(ctx)
	case stepUndo:
		return m.undo(ctx)
	}
	return failf("the version of kelp on the leader has no step %q", m.Step)
}

// on runs a job for the directory on a node. It returns errGone if that has left the cluster.
func (m *mover) on(ctx context.Context, node string, kind jobKind) (report, error) {
	gone, err := m.c.gone(ctx, node)
	if err != nil {
		return report{}, err
	}
	if gone || node == m.Source && m.Lost {
		return report{}, failf("node %s %w", node, errGone)
	}
	release, err := m.c.locks.acquire(ctx, m.Directory)
	if err != nil {
		return report{}, err
	}
	defer release()
	r, err := m.c.Jobs.Run(ctx, node, m.job(kind), nil)
	if errors.Is(err, errUnreachable) {
		err = fmt.Errorf("%w; if it is lost, run kelp node evict %s, then kelp volume restore --lost", err, node)
	}
	return r, err
}

// job returns a job for the directory.
func (m *mover) job(kind jobKind) job {
	j := job{Kind: kind, Operation: m.op.ID, Targets: []target{{Directory: m.Directory, Path: m.SourcePath}}}
	j.Origin = volumedir.Origin{Claim: m.Claim, Reason: volumedir.DataReplaced, Shape: m.Shape}
	j.IfMissing = m.keepsExisting(time.Now())
	switch m.op.Kind {
	case kindMove:
		j.Origin.Reason = volumedir.VolumeMoved
	case kindUndelete:
		j.IDs = []string{m.Entry}
	}
	return j
}

// ifThere is on, for a job that is not needed on a node that is gone.
func (m *mover) ifThere(ctx context.Context, node string, kind jobKind) error {
	if node == "" {
		return nil
	}
	if _, err := m.on(ctx, node, kind); !errors.Is(err, errGone) {
		return err
	}
	return nil
}

// start lets pods use the new directory. Those that wait on another node are deleted.
func (m *mover) start(ctx context.Context) error {
	m.c.show(ctx, m.op, "starting the pods on node %s", m.Target)
	if err := m.ifThere(ctx, m.Target, jobRelease); err != nil {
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
			_, err = m.on(ctx, m.Target, jobClean)
		}
		// After a restore of the cluster, or without the target, the old copy may be the only one.
		if err == nil && m.Source != m.Target && !m.Kept && m.op.Epoch == m.c.epoch.ID {
			err = m.ifThere(ctx, m.Source, jobRemove)
		}
		return errors.Join(err, m.dropRepositories(ctx))
	})
	if err != nil {
		m.addNote("the old data was not moved to the trash: " + err.Error())
	}
	return m.replaceStrays(ctx) // the scheduler may not have seen the new PersistentVolume at once
}

// checkTarget returns a failure if the new directory is gone, for example with its disk.
func (m *mover) checkTarget(ctx context.Context) error {
	r, err := m.on(ctx, m.Target, jobInspect)
	if problem := r.Volume.Problem(); err == nil && problem != "" {
		return failf("on node %s, %s", m.Target, reason(problem))
	}
	return err
}

// undo restores the state before the transfer.
func (m *mover) undo(ctx context.Context) error {
	m.c.show(ctx, m.op, "undoing the %s: %s", m.op.Kind, m.Cause)
	if m.Failed == stepInspect {
		return nil // nothing has happened
	}
	tidy := func() error {
		// A snapshot can contain a transfer that went on afterwards. Then pods have used the new directory.
		if m.op.Epoch == m.c.epoch.ID {
			if err := m.ifThere(ctx, m.Target, jobUndo); err != nil {
				return err
			}
		}
		return m.ifThere(ctx, m.Target, jobClean)
	}
	if stopped := m.Failed != stepStage; stopped {
		if m.Source == m.Target { // the old directory must be back before the pods
			if err := tidy(); err != nil {
				return err
			}
		}
		if err := m.ifThere(ctx, m.Source, jobRelease); err != nil {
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
