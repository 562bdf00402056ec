package leader

import (
	"context"
	"errors"
	"fmt"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// A move to the standby stages a snapshot of the standby copy. The pair stays as it is until the swap, so a
// failover remains possible, and an undo only deletes that snapshot. No lease has to expire, because the source
// itself confirms that the volume is held and unused.

// firstPass copies the volume of a move while its pods run. It uses restic unless the target has a standby copy
// that can be brought up to date.
func (m *mover) firstPass(ctx context.Context) (err error) {
	m.Pair, _, err = planning.For(m.c.Cluster).PairForMove(ctx, m.Transfer)
	if err != nil {
		return err
	}
	if m.Pair == "" {
		return m.withCopyLocks(ctx, m.copyWhilePodsRun)
	}
	m.c.show(ctx, m.op, "updating the standby copy on node %s", m.Target)
	err = m.withDirectories(ctx, func(ctx context.Context) error {
		_, err := m.sendToStandby(ctx, round{first: true})
		return err
	})
	if !job.IsFailure(err) {
		return err
	}
	m.Pair = ""
	unused := "the move could not use the standby copy: " + err.Error()
	m.AddNote(unused)
	if err := m.withCopyLocks(ctx, m.copyWhilePodsRun); err != nil {
		return errors.Join(errors.New(unused), err)
	}
	return nil
}

// lastPass copies the rest in the same way as firstPass, and allows the swap.
func (m *mover) lastPass(ctx context.Context) error {
	if m.Pair == "" {
		return m.withCopyLocks(ctx, m.copyAndCompare)
	}
	return m.withDirectories(ctx, m.handOver)
}

// withDirectories calls do with the locks of the directory on the source and on the target.
func (m *mover) withDirectories(ctx context.Context, do func(context.Context) error) error {
	release, err := m.c.locks.acquire(ctx, directoryKey(m.Source, m.Directory), directoryKey(m.Target, m.Directory))
	if err != nil {
		return err
	}
	defer release()
	return do(ctx)
}

func (m *mover) sendToStandby(ctx context.Context, this round) (volumedir.Mark, error) {
	j := m.comparisonJob(m.From(), job.SendToStandby, nil)
	j.Standby.ID = m.Pair
	j.Preliminary = this.first
	sent, err := m.c.Jobs.Run(ctx, m.Source, j, nil)
	return sent.Copy, err
}

// handOver sends the last writes, stages the copy, and compares it with its source.
func (m *mover) handOver(ctx context.Context) error {
	m.c.show(ctx, m.op, "sending the last writes to the standby copy on node %s", m.Target)
	last, err := m.sendToStandby(ctx, round{})
	if err != nil {
		return fmt.Errorf("send the last writes: %w", err)
	}
	stage := m.comparisonJob(m.To(), job.StageStandby, nil)
	stage.Standby.ID = m.Pair
	stage.Copy = last
	if _, err := m.c.Jobs.Run(ctx, m.Target, stage, nil); err != nil {
		return err
	}
	both, err := m.readBoth(ctx, nil)
	if err != nil {
		return err
	}
	if !both.equal() {
		return m.describeDifference(ctx, both)
	}
	_, err = m.c.Jobs.Run(ctx, m.Target, m.comparisonJob(m.To(), job.Complete, nil), nil)
	return err
}
