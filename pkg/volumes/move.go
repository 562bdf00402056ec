package volumes

import (
	"context"
	"errors"
	"fmt"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// MoveAsking moves the volume of a claim to a node. It asks before that node deletes entries of its trash to make
// room. It leaves the other claims of the same pods where they are, and names them.
func (c *Cluster) MoveAsking(ctx context.Context, claim, node string, q Questions, show progress.Func) Result {
	if op, err := c.Operations.Get(ctx, operation.TransferName(claim)); err == nil && op.Active() && op.Kind == operation.Move && op.Transfer.Target == node {
		return c.result(ctx, op, nil, show)
	}
	t, err := c.planMove(ctx, claim, node)
	if err != nil || t.Source == t.Target {
		return Result{Claim: claim, Node: node, Err: err}
	}
	room, err := c.roomForMove(ctx, t)
	if err == nil {
		err = q.confirm([]Plan{{Claim: claim, Node: node, Purges: room.Purges}})
	}
	if err == nil {
		t, err = c.planMove(ctx, claim, node) // The question can have waited for hours.
	}
	if err != nil || t.Source == t.Target {
		return Result{Claim: claim, Node: node, Err: err}
	}
	if len(room.Purges) > 0 {
		show.Step(DescribePurges(room.Purges))
		t.Room = orderOf(room)
	}
	if err := c.noteLeftBehind(ctx, &t); err != nil {
		return Result{Claim: claim, Node: node, Err: err}
	}
	t.AddNote(c.misfitNote(ctx, t, t.Target))
	op, err := c.begin(ctx, operation.Move, t)
	return c.result(ctx, op, err, show)
}

func (c *Cluster) planMove(ctx context.Context, claim, node string) (t operation.Transfer, err error) {
	v, err := c.volumeOf(ctx, claim)
	if err != nil {
		return t, err
	}
	t, err = c.TransferOf(ctx, v)
	if err != nil {
		return t, err
	}
	if t.Lost {
		return t, fmt.Errorf("its node %s %w: use kelp volume restore", t.Source, job.ErrGone)
	}
	t.Target, err = c.place(ctx, node, "", nil)
	return t, err
}

// roomForMove returns what the target must delete in its trash, which is never a copy of the moved claim. If a
// node does not respond, it allows no purge, and the move itself reports the node.
func (c *Cluster) roomForMove(ctx context.Context, t operation.Transfer) (*copies.Room, error) {
	if _, works, err := c.PairForMove(ctx, t); err != nil || works {
		return &copies.Room{}, nil // A standby copy has its room already.
	}
	trash, err := c.askOnce(ctx, t.Target, job.Job{Kind: job.ListTrash})
	if err != nil || len(trash.Trash) == 0 {
		return &copies.Room{}, nil
	}
	sizes, err := c.askOnce(ctx, t.Source, job.Job{Kind: job.Measure})
	if err != nil {
		return &copies.Room{}, nil
	}
	found, err := c.FindCopies(ctx, Search{})
	if err != nil {
		return nil, err
	}
	room := found.roomOn(t.Target, func(claim string) bool { return claim == t.Claim })
	if _, err := room.Reserve(sizes.Used[t.Directory]); err != nil {
		return nil, fmt.Errorf("%w; kelp deletes no copy of a claim that it moves; kelp volume list --deleted shows the trash, and kelp volume purge --id deletes an entry for good", err)
	}
	return room, nil
}

// noteLeftBehind names the other claims that the pods of a moved claim need on its target.
func (c *Cluster) noteLeftBehind(ctx context.Context, t *operation.Transfer) error {
	bound, err := c.bound(ctx)
	if err != nil {
		return err
	}
	groups, err := c.groupsOf(ctx, bound, []string{t.Claim}, nil)
	for _, v := range bound {
		if v.Name() == t.Claim || v.tiedTo() == t.Target || groups.With(v.Name()) == nil {
			continue
		}
		note := fmt.Sprintf("its pods also need %s, which is on node %s", v.Name(), v.tiedTo())
		if isLocal(v.PV) {
			note += fmt.Sprintf(": kelp volume move %s %s", v.Name(), t.Target)
		}
		t.AddNote(note)
	}
	return err
}

var errNoDirectory = errors.New("its directory is missing")

// sizeOf returns the bytes that a local volume uses on its node.
func (c *Cluster) sizeOf(ctx context.Context, v Volume) (int64, error) {
	sizes, err := c.askOnce(ctx, v.Node(), job.Job{Kind: job.Measure})
	if err != nil {
		return 0, err
	}
	bytes, found := sizes.Used[v.Directory()]
	if !found {
		return 0, errNoDirectory
	}
	return bytes, nil
}
