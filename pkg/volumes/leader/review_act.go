package leader

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// bindTo submits the recovery that gives a claim a directory on another node. A later pass keeps the one that
// it leaves.
func (p *reviewPass) bindTo(ctx context.Context, v volumes.Volume, next copies.Copy, last operation.Operation) error {
	p.putOff(v)
	p.Nodes[v.Node()] = volumes.NodeReview{Responded: p.Nodes[v.Node()].Responded}
	if err := state.Put(ctx, p.Documents, volumes.ReviewDocument, p.Review); err != nil {
		return err
	}
	t, err := p.TransferOf(ctx, v)
	if err != nil {
		return err
	}
	t.Take(copies.Choice{Taken: next})
	t.Recovery = true
	t.Optional = true
	op := operation.NewTransfer(operation.Restore, t)
	op.Accepted = true
	op.Epoch = p.Epoch
	return p.Operations.SubmitAfter(ctx, op, last)
}

// keep makes a copy stay with a warning until a person decides.
func (p *reviewPass) keep(ctx context.Context, v volumes.Volume, c copies.Copy) (err error) {
	switch c.Kind {
	case copies.Directory:
		err = p.keepDirectory(ctx, v, c)
	case copies.Backup:
		err = p.keepBackup(ctx, c.Backup)
	case copies.Trash:
		_, err = p.hastyJobs().Run(ctx, c.Node, job.Job{Kind: job.KeepForgotten, IDs: []string{c.Entry.ID}}, nil)
	case copies.Standby:
		err = errors.New("it is not in the trash yet")
	}
	what := c.String()
	if c.Kind == copies.Backup {
		what += ", made on node " + c.Backup.Repository.Shape.Node
	}
	cause := fmt.Sprintf("since the restore of the cluster, the volume of %s can lack writes that are in %s", v.Name(), what)
	if err != nil {
		p.problems = append(p.problems, health.Problem{Code: health.StandbyDiverged, Object: v.Name(), Cause: cause, Remedy: "keep that copy, and see: kelp volume list " + v.Name()})
		return fmt.Errorf("keep %s: %w", what, err)
	}
	log.G(ctx).WithField("name", v.Name()).WithField("reason", cause).Warn("kept diverged copy of volume")
	p.event(ctx, v.Name(), true, "VolumeCopyPassedOver", cause+"; kelp keeps that data until you decide: see kelp doctor")
	return nil
}

// keepDirectory moves a directory to the trash, unless a transfer may have given it to its claim meanwhile.
func (p *reviewPass) keepDirectory(ctx context.Context, v volumes.Volume, c copies.Copy) error {
	ctx, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	release, err := p.locks.acquire(ctx, directoryKey(c.Node, filepath.Base(c.Path)))
	if err != nil {
		return err
	}
	defer release()
	name := operation.TransferName(v.Name())
	op, err := p.Operations.Get(ctx, name)
	if err != nil {
		return err
	}
	if op.ID != p.last[name].ID {
		return errors.New("the claim has got another operation")
	}
	return p.KeepRival(ctx, p.found, v, c)
}

func (p *reviewPass) keepBackup(ctx context.Context, b repository.Stored) error {
	if err := p.Repositories.MarkDiverged(ctx, b, true); err != nil {
		return err
	}
	p.Marked = append(p.Marked, b.ID)
	p.changed.Send()
	return nil
}

// releaseBackups ends the warning of each diverged backup whose data the transfer gives to its claim.
func (m *mover) releaseBackups(ctx context.Context) error {
	all, err := m.c.Repositories.List(ctx)
	if err != nil {
		return err
	}
	review, err := state.Get[volumes.Review](ctx, m.c.Documents, volumes.ReviewDocument)
	if err != nil {
		return err
	}
	for _, b := range repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == m.Claim }) {
		isRestored := b.ID == m.Backup.ID && !m.Kept
		if isRestored || m.getsSourceOf(b, review) {
			err = errors.Join(err, ignoreDeleted(m.c.Repositories.MarkDiverged(ctx, b, false)))
		}
	}
	return err
}

// getsSourceOf reports whether the review gives the claim the directory of which a backup was made. The review
// marked that backup only because the node had not responded yet. For any other transfer, the node and the date
// prove no descent: the claim may have returned to that node with other data.
func (m *mover) getsSourceOf(b repository.Stored, review volumes.Review) bool {
	isOfReview := m.Recovery && m.Optional && m.op.Epoch == review.Epoch
	wasMarkedByReview := slices.Contains(review.Marked, b.ID) && !b.Undated
	isSameDirectory := m.Kept && m.Volume == b.Repository.Volume && m.Target == b.Repository.Shape.Node
	return isOfReview && wasMarkedByReview && isSameDirectory && !m.DataTime.Before(b.Time)
}

// divergedBackup returns the problem of a backup that a review or a recovery has marked.
func divergedBackup(b repository.Stored) health.Problem {
	r := b.Repository
	cause := fmt.Sprintf("since the restore of the cluster, the volume of %s can lack writes that it got on node %s: kelp keeps their backup in %s", r.Claim, r.Shape.Node, b.Set)
	if b.Undated {
		cause = standby.UndatedCause(r.Claim) + ": kelp keeps the backup in " + b.Set
	}
	return health.Problem{
		Code: health.StandbyDiverged, Object: r.Claim, Cause: cause,
		Remedy: fmt.Sprintf("to continue with that backup: kelp volume restore %[1]s --snapshot %[2]s; to let it expire: kelp volume accept %[1]s", r.Claim, b.Set),
	}
}
