package leader

import (
	"context"
	"errors"
	"fmt"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// restoreBackup builds the new directory from the backup.
func (m *mover) restoreBackup(ctx context.Context) error {
	m.c.show(ctx, m.op, "restoring snapshot %s on node %s", m.Backup.Set, m.Target)
	select {
	case m.c.staging <- struct{}{}:
		defer func() { <-m.c.staging }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	r, err := m.c.Repositories.Get(ctx, m.Repository)
	if err != nil {
		return err
	}
	if r.Name == "" {
		return repository.ErrDeleted
	}
	lock := m.c.locks.acquire
	if m.Lost {
		lock = m.c.locks.reclaim
	}
	release, err := lock(ctx, directoryKey(m.Target, m.Directory), lockKey(r))
	if err != nil {
		return err
	}
	defer release()
	j := job.Job{Backup: m.Backup, Unattended: m.Recovery, Overrule: !m.Recovery && m.InPlace()}
	err = m.stage(ctx, r, j, "restoring snapshot "+m.Backup.Set+" on node "+m.Target)
	if err != nil && r.NeedsReadAfter(err) { // the word of a node does not condemn a repository
		m.c.show(ctx, m.op, "the restore has failed, checking all data of the backups")
		_ = m.c.checkLocked(ctx, &r, &repository.AllData) // the record gets the result
	}
	return err
}

// stage runs a job that restores a backup beside the directory on the target.
func (m *mover) stage(ctx context.Context, r repository.Record, j job.Job, activity string) error {
	at, err := m.c.grant(ctx, r, repository.Grant{Machine: m.Target, Access: repository.AccessRead})
	if err != nil {
		return err
	}
	at.Directory, at.NodePath = m.Directory, m.To().NodePath
	j.Kind, j.Operation, j.Targets = job.Stage, m.op.ID, []job.Target{at}
	j.Subvolume = m.wantsSubvolume()
	answer, err := m.c.Jobs.Run(ctx, m.Target, j, func(r job.Report) { m.c.show(ctx, m.op, "%s%s", activity, copiedSoFar(r)) })
	if err == nil && answer.ChangedLink != "" {
		m.AddNote("check the target of link " + job.Reason(answer.ChangedLink) + ": restic before 0.16 replaces bytes that are not UTF-8")
	}
	return m.c.revoke(ctx, r, err, func(now *repository.Record) {
		if err == nil && now.Missing() {
			now.SetFound()
		}
	})
}

// round is one copy of a move.
type round struct {
	name   string
	first  bool // the pods still run
	afresh bool // it reads and writes all files
}

// withCopyLocks calls do with the locks of the directory, and of the repository for its move.
func (m *mover) withCopyLocks(ctx context.Context, do func(context.Context, repository.Record) error) error {
	at, err := m.c.forMoves()
	if err != nil {
		return err
	}
	r := repository.Record{Volume: m.Volume, Claim: m.Claim, Location: at, Move: m.op.ID}
	release, err := m.c.locks.acquire(ctx, directoryKey(m.Source, m.Directory), directoryKey(m.Target, m.Directory), lockKey(r))
	if err != nil {
		return err
	}
	defer release()
	return do(ctx, r)
}

func (m *mover) copyWhilePodsRun(ctx context.Context, r repository.Record) error {
	return m.copyOnce(ctx, r, round{name: "first pass", first: true})
}

// copyAndCompare copies what has changed since the first pass, or all if another leader made that. It
// allows the swap only if the copy equals its source.
func (m *mover) copyAndCompare(ctx context.Context, r repository.Record) error {
	copies, err := m.copyAndRead(ctx, r, round{name: "second pass"})
	if err == nil && !copies.equal() {
		log.G(ctx).WithField("name", m.Claim).WithField("node", m.Target).Warn("copy of volume differs from its source, copying all files again")
		copies, err = m.copyAndRead(ctx, r, round{name: "third pass", afresh: true})
	}
	if err != nil {
		return err
	}
	if !copies.equal() {
		return m.describeDifference(ctx, copies)
	}
	complete := m.comparisonJob(m.To(), job.Complete, nil)
	complete.Subvolume = m.wantsSubvolume()
	_, err = m.c.Jobs.Run(ctx, m.Target, complete, nil)
	return err
}

// copyAndRead copies the directory, and returns the digests of the source and the copy. The source is
// read last, so a write during the copy is a difference.
func (m *mover) copyAndRead(ctx context.Context, r repository.Record, this round) (digests, error) {
	if err := m.copyOnce(ctx, r, this); err != nil {
		return digests{}, err
	}
	m.c.show(ctx, m.op, "%s: comparing the copy with its source", this.name)
	return m.readBoth(ctx, nil)
}

// copyOnce copies the directory through a repository like r on this server.
func (m *mover) copyOnce(ctx context.Context, r repository.Record, this round) error {
	reading, writing := this.name+": copying from "+m.From().String(), this.name+": copying to "+m.To().String()
	m.c.show(ctx, m.op, "%s", reading)
	r, err := m.repositoryOfMove(ctx, r)
	if err != nil {
		return err
	}
	at, err := m.c.grant(ctx, r, repository.Grant{Machine: m.Source, Access: repository.AccessAppend})
	if err != nil {
		return err
	}
	at.Directory, at.Path = m.Directory, m.SourcePath
	j := job.Job{Kind: job.Backup, Set: string(operation.Move), Targets: []job.Target{at}, Urgent: !this.first, Since: m.Since, Afresh: this.afresh}
	answer, err := m.c.Jobs.Run(ctx, m.Source, j, func(r job.Report) { m.c.show(ctx, m.op, "%s%s", reading, copiedSoFar(r)) })
	result, err := copyAt(answer, 0, err)
	if err := m.c.recordCopy(ctx, r, result, err); err != nil {
		return err
	}
	m.c.show(ctx, m.op, "%s", writing)
	j = job.Job{
		Backup:      result.Backup,
		Preliminary: this.first, Compare: !this.first, Urgent: !this.first, Afresh: this.afresh,
	}
	if err := m.stage(ctx, r, j, writing); err != nil {
		return err
	}
	if this.first {
		m.Since = answer.Started
	}
	return nil
}

// repositoryOfMove returns the repository of the move on this server. It creates one like r if there is none.
func (m *mover) repositoryOfMove(ctx context.Context, r repository.Record) (repository.Record, error) {
	all, err := m.c.Repositories.List(ctx)
	if err != nil {
		return r, err
	}
	for _, found := range all {
		if found.Move == r.Move && found.Created && found.Location.Same(r.Location) {
			return found, nil
		}
	}
	return m.c.create(ctx, r)
}

// dropRepositories deletes the repositories of a move. It leaves those on other servers to a prune, because a
// former leader may be dead, and all of them while a failover waits.
func (m *mover) dropRepositories(ctx context.Context) error {
	if m.op.Kind != operation.Move {
		return nil
	}
	all, err := m.c.Repositories.List(ctx)
	for _, r := range all {
		if r.Move == m.op.ID && r.Location.Server == m.c.own.Server && len(m.op.Dead) == 0 {
			if failed := m.c.destroy(ctx, r, false); !errors.Is(failed, job.ErrUnreachable) {
				err = errors.Join(err, failed)
			}
		}
	}
	return err
}

// pruneAfterMove asks for a prune if a finished move has left a repository.
func (c *controller) pruneAfterMove(ctx context.Context, move operation.Operation) {
	all, _ := c.Repositories.List(ctx) // after an error, the next prune deletes it
	for _, r := range all {
		if r.Move == move.ID {
			_ = c.Operations.Submit(ctx, operation.New(operation.Prune))
			return
		}
	}
}

// copiedSoFar describes the progress of a job as the end of a sentence.
func copiedSoFar(r job.Report) string {
	if r.Total <= 0 {
		return ""
	}
	return fmt.Sprintf(": %s of %s", printable.Quantity(r.Bytes), printable.Quantity(r.Total))
}
