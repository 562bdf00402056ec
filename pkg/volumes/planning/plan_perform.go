package planning

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// Result is how a restore, undelete or move has ended.
type Result struct {
	Claim, Node string
	NodePath    string // "" for the default directory
	// From is the kind of copy that the claim has got, and DataTime until when that has all writes. From is
	// "" for a move or an import.
	From     copies.Kind
	DataTime time.Time
	Backup   volumes.Backup // if it is from one
	// Unchanged is set if the claim had its newest data already.
	Unchanged bool
	Note      string // what is left to do, or ""
	Err       error
}

// performAll runs plans side by side, and returns a result for each.
func (c Planner) performAll(ctx context.Context, plans []Plan, show progress.Func) []Result {
	showOf := func(p Plan) progress.Func {
		return func(u progress.Update) { show.Stepf("%s: %s", p.Claim, u) }
	}
	for _, p := range plans {
		p.announce(showOf(p))
	}
	for i := range plans {
		c.start(ctx, &plans[i])
	}
	var results []Result
	for _, p := range plans {
		results = append(results, c.finish(ctx, p, showOf(p)))
	}
	return results
}

// performOne is performAll for a command that names one claim.
func (c Planner) performOne(ctx context.Context, p Plan, show progress.Func) Result {
	p.announce(show)
	c.start(ctx, &p)
	return c.finish(ctx, p, show)
}

// announce says what a plan passes over and deletes. The transfer continues if the command is interrupted.
func (p Plan) announce(show progress.Func) {
	if p.Err != nil {
		return
	}
	var others []string
	for _, c := range p.PassedOver {
		others = append(others, c.String())
	}
	if len(others) > 0 && p.Taken.State != copies.InUse {
		show.Stepf("taking %s, instead of %s", p.Taken, strings.Join(others, ", and of "))
	}
	for _, m := range p.Moves {
		show.Step(m.String())
	}
}

func (c Planner) start(ctx context.Context, p *Plan) {
	if !p.begins() {
		return
	}
	if p.transfer.Lost {
		p.Err = c.checkStillLost(ctx, p.transfer)
	}
	if p.Err != nil {
		return
	}
	kind := operation.Restore
	if p.Taken.Entry.ID != "" {
		kind = operation.Undelete
	}
	p.running, p.Err = c.begin(ctx, kind, p.transfer)
}

// checkStillLost reads the volume and its node again, because a question can wait for hours.
func (c Planner) checkStillLost(ctx context.Context, planned operation.Transfer) error {
	v, err := c.VolumeOf(ctx, planned.Claim)
	if err != nil {
		return err
	}
	t, err := c.requestedTransferOf(ctx, v)
	if err != nil {
		return err
	}
	if !t.Lost || t.Source != planned.Source || t.Volume != planned.Volume {
		return fmt.Errorf("its volume is no longer lost: it is on node %s", t.Source)
	}
	return nil
}

// finish waits for the transfer of a plan, and for the moves that follow it.
func (c Planner) finish(ctx context.Context, p Plan, show progress.Func) Result {
	switch {
	case p.Err != nil:
		return Result{Claim: p.Claim, Err: p.Err}
	case p.Taken.State == copies.InUse:
		return Result{Claim: p.Claim, Node: p.Taken.Node, From: copies.Directory, Unchanged: true, Note: strings.Join(p.Choice.Notes(), "; ")}
	}
	result := c.result(ctx, p.running, nil, show)
	if result.Err != nil && p.Newer != nil && ctx.Err() == nil {
		result.Err = fmt.Errorf("%w; the claim also has %s", result.Err, p.Newer.Offer())
	}
	if result.Err != nil {
		return result
	}
	return c.moveAfter(ctx, p.running, result, show)
}

// begin submits a transfer. If the same one runs already, it returns that. A user's restore or
// undelete replaces a recovery that has not succeeded.
func (c Planner) begin(ctx context.Context, kind operation.Kind, t operation.Transfer) (operation.Operation, error) {
	op := operation.NewTransfer(kind, t)
	var busy operation.BusyError
	if err := c.Operations.Submit(ctx, op); !errors.As(err, &busy) {
		return op, err
	}
	switch other := busy.Running.Transfer; {
	case other.Recovery && kind != operation.Move && other.Reversible():
		if err := c.Cancel(ctx, t.Claim, nil); err != nil {
			return op, err
		}
		return op, c.Operations.Submit(ctx, op)
	case busy.Running.Kind == kind && other.To() == t.To() && other.Backup.ID == t.Backup.ID && other.Entry == t.Entry:
		return busy.Running, nil
	}
	return op, busy
}

func (c Planner) result(ctx context.Context, op operation.Operation, err error, show progress.Func) Result {
	if err == nil {
		op, err = c.Wait(ctx, op, show)
	}
	t := op.Transfer
	r := Result{Claim: t.Claim, Node: t.Target, NodePath: t.To().NodePath, DataTime: t.DataTime, Note: t.Notes(), Err: err}
	switch {
	case t.Kept:
		r.From = copies.Directory
	case t.Standby:
		r.From = copies.Standby
	case t.Entry != "":
		r.From = copies.Trash
	case t.Backup.ID != "":
		r.From = copies.Backup
		r.Backup = t.Backup
	}
	return r
}
