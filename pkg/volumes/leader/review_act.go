package leader

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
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
	t, err := planning.For(p.Cluster).TransferOf(ctx, v)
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
	cause := fmt.Sprintf("since the restore of the cluster, %s may lack writes that are in %s", v.Name(), what)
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
	return planning.For(p.Cluster).KeepRival(ctx, p.found, v, c)
}

// divergedBackup returns the problem of a backup from which the volume does not descend.
func divergedBackup(b repository.Stored) health.Problem {
	claim := b.Repository.Claim
	cause := claim + " may lack writes, for example because its disk or the cluster went back to an older state"
	if b.Undated {
		cause = standby.UndatedCause(claim)
	}
	return health.Problem{
		Code:   health.StandbyDiverged,
		Object: claim,
		Cause:  cause + "; kelp keeps that data in the backup " + b.Set,
		Remedy: fmt.Sprintf("to continue with that backup: kelp volume restore %[1]s --snapshot %[2]s; "+
			"to let it expire: kelp volume accept %[1]s", claim, b.Set),
	}
}
