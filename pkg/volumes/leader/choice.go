package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// chooseCopy decides what a recovery takes. It runs before each attempt, because nodes and buckets respond
// only some time after the restore of a cluster. If the source changes, the transfer starts again.
func (m *mover) chooseCopy(ctx context.Context) error {
	var unread error
	if m.IfMissing {
		unread = m.findNewBackups(ctx)
	}
	found, err := m.findCopies(ctx)
	if err != nil {
		return err
	}
	choice, err := found.Choose(m.Claim, m.rule())
	if errors.Is(err, copies.ErrAwaitsNode) {
		return err
	}
	needsBackups := err != nil || choice.Taken.Kind == copies.Backup
	if needsBackups && unread != nil {
		return unread
	}
	needsName := errors.As(err, new(copies.NotConsistentError))
	if err != nil && m.Repository != "" && !needsName {
		return nil // the restore reports what is wrong with that backup
	}
	if err != nil {
		return err
	}
	if err := m.checkMounted(ctx); err != nil {
		return err
	}
	intact, err := m.c.CheckDoubted(ctx, choice, m.op.Submitted, nil)
	if err != nil {
		return err
	}
	if intact != nil {
		return m.chooseCopy(ctx)
	}
	before := m.Transfer
	m.Take(choice)
	switch {
	case m.To() == before.To() && choice.Taken.Kind == copies.Directory:
		return fmt.Errorf("the directory on node %s has appeared", m.Target)
	case m.To() != before.To():
		_, _ = m.runJob(ctx, before.To(), job.Clean) // an earlier attempt can have left a partial copy
		m.Step = operation.StepInspect
	case m.Entry != "":
		m.Step = operation.StepInspect // the entry is stored before it leaves the trash
	}
	return nil
}

// findCopies returns the copies of the claim. After an undelete or a restore that the cluster has forgotten, the newest
// data is in a directory with the name of another volume. That directory goes to the trash first, because only an
// entry of the trash can get another name.
func (m *mover) findCopies(ctx context.Context) (volumes.Found, error) {
	search := volumes.Search{Afresh: true, Claim: m.Claim, Homes: map[string][]string{m.Claim: m.Shape.Nodes()}}
	found, err := m.c.FindCopies(ctx, search)
	if err != nil {
		return found, err
	}
	anyName := m.rule()
	anyName.Into = ""
	choice, _ := found.Choose(m.Claim, anyName) // chooseCopy reports the error
	newest := choice.Taken
	claimed := found.Claimed()
	i := slices.IndexFunc(claimed, func(v volumes.Volume) bool { return v.Name() == m.Claim })
	isRenamed := newest.Kind == copies.Directory && newest.Volume != m.Volume
	if i < 0 || !isRenamed || found.IsAdopted(newest) {
		return found, nil
	}
	if err := planning.For(m.c.Cluster).KeepRival(ctx, found, claimed[i], newest); err != nil {
		return found, fmt.Errorf("take %s: %w", newest, err)
	}
	return m.c.FindCopies(ctx, search)
}

// rule returns the Rule of a recovery.
func (m *mover) rule() copies.Rule {
	r := copies.Rule{Of: copies.IdentityOf(m.Volume, m.Shape), Into: m.Volume}
	if m.Lost {
		r.Without = m.Source
	}
	switch {
	case !m.IfMissing: // a rollback
		r.Wants = copies.Backup
		r.Of.Origin = cmp.Or(m.Origin, r.Of.Origin)
		r.Snapshot = m.Backup.Set
		r.RollsBack = true
	case m.BackupsOnly:
		r.Wants = copies.Backup
	}
	return r
}

// checkMounted returns an error while the newest data may be on a disk that is not mounted. No person would
// notice that the pods start with less.
func (m *mover) checkMounted(ctx context.Context) error {
	if !m.IfMissing || m.BackupsOnly || m.Source == "" || m.Lost {
		return nil
	}
	found, err := m.runJob(ctx, m.From(), job.Inspect)
	if err == nil && found.Unmounted != "" {
		return errors.New(job.Reason(found.Unmounted))
	}
	return err
}

// findNewBackups reads the catalog of the chosen repository. The bucket or another server may have been
// down at the start of the recovery.
func (m *mover) findNewBackups(ctx context.Context) error {
	if m.Repository == "" {
		return nil
	}
	r, err := m.c.Repositories.Get(ctx, m.Repository)
	if err != nil || r.Name == "" {
		return err
	}
	release, err := m.c.locks.acquire(ctx, lockKey(r))
	if err != nil {
		return err
	}
	defer release()
	_, err = m.c.survey(ctx, &r, job.Survey{})
	if errors.Is(err, job.ErrGone) {
		return nil
	}
	return err
}

// takeFromTrash stages the entry of the transfer. A recovery chooses again if that has left the trash.
func (m *mover) takeFromTrash(ctx context.Context) error {
	if err := m.confirmPromotion(ctx); err != nil {
		return err
	}
	if m.Standby {
		m.c.show(ctx, m.op, "promoting the standby copy on node %s", m.Target)
	} else {
		m.c.show(ctx, m.op, "taking %s out of the trash of node %s", m.Entry, m.Target)
	}
	staged, err := m.runJob(ctx, m.To(), job.Undelete)
	m.Stamp = staged.Stamp
	if !m.Recovery || !job.IsFailure(err) {
		return err
	}
	m.Entry = ""
	return errors.Join(err, m.save(ctx))
}
