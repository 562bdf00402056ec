package planning

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// undoTimeout is how long a failed import waits until the leader has deleted its partial copy.
const undoTimeout = 20 * time.Second

// ErrImportInterrupted reports an import that has ended before all files were sent.
var ErrImportInterrupted = errors.New("interrupted: no files were imported")

// ImportRequest describes an import.
type ImportRequest struct {
	Claim string // namespace/name
	// Node gets the volume of a pending claim. Without it, that is Here, if this machine is a node.
	Node, Here string
	// Replace allows a volume that has files or is in use.
	Replace bool
	// Send is that of a node.Source.
	Send func(context.Context, io.Writer, progress.Func) error
	Questions
}

// Import fills a claim. The leader takes the steps of a restore, for which this process sends the files.
func (c Planner) Import(ctx context.Context, r ImportRequest, show progress.Func) Result {
	var t operation.Transfer
	err := c.confirmImport(ctx, r)
	if err == nil {
		t, err = c.planImport(ctx, r, show)
	}
	t.IfEmpty = !r.Replace
	op := operation.NewTransfer(operation.Import, t)
	if ctx.Err() != nil {
		err = ErrImportInterrupted
	}
	if err == nil {
		err = c.Operations.Submit(ctx, op)
	}
	if err != nil {
		return Result{Claim: r.Claim, Err: err}
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	var result Result
	var following sync.WaitGroup
	following.Go(func() {
		result = c.result(running, op, nil, show)
		stop()
	})
	err = c.Jobs.Upload(running, t.Target, op.ID, func(w io.Writer) error { return r.Send(running, w, show) })
	leaderEnded := running.Err() != nil && ctx.Err() == nil
	if err == nil || leaderEnded {
		following.Wait()
		return result
	}
	stop()
	following.Wait()
	if ctx.Err() != nil {
		err = ErrImportInterrupted
	}
	return c.abandon(ctx, op, err)
}

// abandon cancels an import that has failed on this side. Otherwise the node gives up after a minute.
func (c Planner) abandon(ctx context.Context, op operation.Operation, cause error) Result {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	err := c.Operations.Update(ctx, &op, func(o *operation.Operation) { o.Cancel = true })
	result := c.result(ctx, op, err, nil)
	if result.Err != nil { // otherwise only the last response was lost
		result.Err = cause
	}
	return result
}
