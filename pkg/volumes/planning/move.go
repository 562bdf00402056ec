package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Move moves the volume of a claim to a node, into the same node path. It leaves the other claims of the same pods where
// they are, and names them.
func (c Planner) Move(ctx context.Context, claim, node string, show progress.Func) Result {
	return c.MoveInto(ctx, claim, node, "", show)
}

// MoveInto is Move with the choice of a node path, or of volumedir.DefaultDir. Either node or dir may be "", to keep it.
func (c Planner) MoveInto(ctx context.Context, claim, node, dir string, show progress.Func) Result {
	if op, err := c.Operations.Get(ctx, operation.TransferName(claim)); err == nil && op.Active() && op.Kind == operation.Move {
		wanted := *op.Transfer
		wanted.Target = cmp.Or(node, wanted.Source)
		wanted.TargetDir = dir
		if wanted.To() == op.Transfer.To() {
			return c.result(ctx, op, nil, show)
		}
	}
	t, err := c.planMove(ctx, claim, node)
	t.TargetDir = dir
	if err == nil && dir != "" && volumedir.IsStaticName(t.Directory) {
		err = errStaticDir
	}
	if err != nil || t.InPlace() {
		return Result{Claim: claim, Node: t.Target, NodePath: t.To().NodePath, Err: err}
	}
	if err := c.checkRoomForMove(ctx, t); err != nil {
		return Result{Claim: claim, Node: node, Err: err}
	}
	if err := c.noteLeftBehind(ctx, &t); err != nil {
		return Result{Claim: claim, Node: node, Err: err}
	}
	t.AddNote(c.misfitNote(ctx, t, t.Target))
	op, err := c.begin(ctx, operation.Move, t)
	return c.result(ctx, op, err, show)
}

func (c Planner) planMove(ctx context.Context, claim, node string) (t operation.Transfer, err error) {
	v, err := c.VolumeOf(ctx, claim)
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
	t.Target, err = c.place(ctx, cmp.Or(node, t.Source), "", nil)
	return t, err
}

// checkRoomForMove returns an error if the volume does not fit on a target that has data in its trash. In all other
// cases, and if a node does not respond, the move itself reports the cause.
func (c Planner) checkRoomForMove(ctx context.Context, t operation.Transfer) error {
	if t.To().NodePath != "" {
		return nil
	}
	if _, works, err := c.PairForMove(ctx, t); err != nil || works {
		return nil // A standby copy has its room already.
	}
	trash, err := c.AskOnce(ctx, t.Target, job.Job{Kind: job.ListTrash, Unmeasured: true})
	if err != nil || len(trash.Trash) == 0 {
		return nil
	}
	sizes, err := c.AskOnce(ctx, t.Source, job.Job{Kind: job.Measure})
	if err != nil {
		return nil
	}
	found, err := c.FindCopies(ctx, volumes.Search{})
	need := sizes.Used[t.Directory]
	if err != nil || shortage(found, t.Target, need) == 0 {
		return err
	}
	advice := c.adviseOnRoom(ctx, found, t.Target, need, func(claim string) bool { return claim == t.Claim })
	return fmt.Errorf("%w; %s", errFull(found, t.Target, need), advice)
}

// noteLeftBehind names the other claims that the pods of a moved claim need on its target.
func (c Planner) noteLeftBehind(ctx context.Context, t *operation.Transfer) error {
	bound, err := c.Bound(ctx)
	if err != nil {
		return err
	}
	groups, err := c.groupsOf(ctx, bound, []string{t.Claim}, nil)
	for _, v := range bound {
		if v.Name() == t.Claim || tiedTo(v) == t.Target || groups.With(v.Name()) == nil {
			continue
		}
		note := fmt.Sprintf("its pods also need %s, which is on node %s", v.Name(), tiedTo(v))
		if volumes.IsLocal(v.PV) {
			note += fmt.Sprintf(": kelp volume move %s %s", v.Name(), t.Target)
		}
		t.AddNote(note)
	}
	return err
}

var (
	errNoDirectory = errors.New("its directory is missing")
	errStaticDir   = errors.New("it has a static volume, which stays in its directory")
)

// sizeOf returns the bytes that a local volume uses on its node.
func (c Planner) sizeOf(ctx context.Context, v volumes.Volume) (int64, error) {
	sizes, err := c.AskOnce(ctx, v.Node(), job.Job{Kind: job.Measure})
	if err != nil {
		return 0, err
	}
	bytes, found := sizes.Used[v.Directory()]
	if !found {
		return 0, errNoDirectory
	}
	return bytes, nil
}
