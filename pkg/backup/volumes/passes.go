package volumes

import (
	"context"
	"errors"
)

// restore builds the new directory from the backup.
func (m *mover) restore(ctx context.Context) error {
	m.c.show(ctx, m.op, "restoring snapshot %s on node %s", m.Backup.Set, m.Target)
	if _, err := m.on(ctx, m.Target, jobInspect); err != nil {
		return err
	}
	select {
	case m.c.staging <- struct{}{}:
		defer func() { <-m.c.staging }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	r, err := m.c.repository(ctx, m.Repository)
	if err != nil {
		return err
	}
	if r.Name == "" {
		return errDeleted
	}
	release, err := m.c.locks.acquire(ctx, m.Directory, r.lockKey())
	if err != nil {
		return err
	}
	defer release()
	j := job{Backup: m.Backup, Overrule: !m.Recovery && m.Source == m.Target}
	return m.stage(ctx, r, j, "restoring snapshot "+m.Backup.Set+" on node "+m.Target)
}

// stage runs a job that restores a backup beside the directory on the target.
func (m *mover) stage(ctx context.Context, r repository, j job, activity string) error {
	at, err := m.c.grant(ctx, r, grant{Machine: m.Target, Access: accessRead})
	if err != nil {
		return err
	}
	at.Directory = m.Directory
	j.Kind, j.Operation, j.Targets = jobStage, m.op.ID, []target{at}
	_, err = m.c.call(ctx, m.Target, j, func(r report) { m.c.show(ctx, m.op, "%s%s", activity, copiedSoFar(r)) })
	return m.c.revoke(ctx, r, err, nil)
}

// pass copies the directory from the source to the target, through a repository on this server. The
// second pass copies only what has changed, unless another leader made the first.
func (m *mover) pass(ctx context.Context, first bool) error {
	name := "second pass"
	if first {
		name = "first pass"
	}
	reading, writing := name+": copying from node "+m.Source, name+": copying to node "+m.Target
	m.c.show(ctx, m.op, "%s", reading)
	r := repository{Volume: m.Volume, Claim: m.Claim, Location: m.c.own, Move: m.op.ID}
	release, err := m.c.locks.acquire(ctx, m.Directory, r.lockKey())
	if err != nil {
		return err
	}
	defer release()
	if r, err = m.temporary(ctx, r); err != nil {
		return err
	}
	at, err := m.c.grant(ctx, r, grant{Machine: m.Source, Access: accessAppend})
	if err != nil {
		return err
	}
	at.Directory, at.Path = m.Directory, m.SourcePath
	j := job{Kind: jobBackup, Set: string(kindMove), Targets: []target{at}, Urgent: !first, Since: m.Since}
	answer, err := m.c.call(ctx, m.Source, j, func(r report) { m.c.show(ctx, m.op, "%s%s", reading, copiedSoFar(r)) })
	result, err := copyAt(answer, 0, err)
	if err := m.c.recordCopy(ctx, r, result, err); err != nil {
		return err
	}
	m.c.show(ctx, m.op, "%s", writing)
	if err := m.stage(ctx, r, job{Backup: result.Backup, Preliminary: first, Urgent: !first}, writing); err != nil {
		return err
	}
	if first {
		m.Since = answer.Started
	}
	return nil
}

// temporary returns the repository of the move on this server. It creates one like r if there is none.
func (m *mover) temporary(ctx context.Context, r repository) (repository, error) {
	all, err := m.c.repositories(ctx)
	if err != nil {
		return r, err
	}
	for _, found := range all {
		if found.Move == r.Move && found.Created && found.Location.same(r.Location) {
			return found, nil
		}
	}
	return m.c.create(ctx, r)
}

// dropRepositories deletes the repositories of a move. One on a server that is down is left to a prune.
func (m *mover) dropRepositories(ctx context.Context) error {
	if m.op.Kind != kindMove {
		return nil
	}
	all, err := m.c.repositories(ctx)
	for _, r := range all {
		if r.Move == m.op.ID {
			if failed := m.c.destroy(ctx, r, false); !errors.Is(failed, errUnreachable) {
				err = errors.Join(err, failed)
			}
		}
	}
	return err
}
