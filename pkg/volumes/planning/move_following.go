package planning

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

const (
	// followAfter is how long the leader leaves the moves after a transfer to the command that has planned them.
	followAfter = 15 * time.Second
	// followUntil is when they expire. The user no longer expects their purges, nor that pods restart.
	followUntil = time.Hour
)

// destinationOf returns the node on which a claim is after its transfer and the moves that follow.
func destinationOf(t operation.Transfer) string {
	if len(t.Then) > 0 {
		return t.Then[0].Target // All have the same one.
	}
	return t.Target
}

// moveAfter runs the moves that follow a successful operation, and adds their outcome to its result.
func (c Planner) moveAfter(ctx context.Context, done operation.Operation, result Result, show progress.Func) Result {
	for _, m := range done.Transfer.Then {
		op, err := c.beginFollowing(ctx, m, done)
		if err == nil {
			op, err = c.Wait(ctx, op, show)
		}
		var note string
		switch {
		case err != nil && m.Needed:
			result.Err = errors.Join(result.Err, fmt.Errorf("the data is back, but its pods cannot start: %w", notMoved(m, err)))
		case err != nil:
			note = notMoved(m, err).Error()
		case m.Claim == result.Claim:
			result.Node = m.Target
			note = op.Transfer.Note
		default:
			note = fmt.Sprintf("%s has moved to node %s, too; %s", m.Claim, m.Target, op.Transfer.Note)
		}
		result.Note = strings.Trim(result.Note+"; "+note, "; ")
	}
	return result
}

func notMoved(m operation.NextMove, cause error) error {
	return fmt.Errorf("the volume of %s is not on node %s yet: %w; to try again: kelp volume move %[1]s %[2]s", m.Claim, m.Target, cause)
}

var errOvertaken = errors.New("another operation has changed it meanwhile")

// beginFollowing submits a move that follows an operation. The command and the leader both call it, so it
// returns the move that the other one has submitted, even if that has ended.
func (c Planner) beginFollowing(ctx context.Context, m operation.NextMove, done operation.Operation) (operation.Operation, error) {
	last, err := c.Operations.Get(ctx, operation.TransferName(m.Claim))
	if err != nil {
		return last, err
	}
	isLater := last.ID != done.ID && last.Submitted.After(done.Submitted)
	switch {
	case isLater && last.Kind == operation.Move && last.Transfer.Target == m.Target:
		return last, nil
	case last.Active():
		return last, operation.BusyError{Running: last}
	}
	t, err := c.planMove(ctx, m.Claim, m.Target)
	if err != nil {
		return last, err
	}
	if t.Source != m.Source {
		return last, errOvertaken
	}
	t.Follows = true
	t.PassedOver = volumelist.EvidenceOf(nil, last, time.Now()).Recovered // The move replaces the record of a recovery.
	op := operation.NewTransfer(operation.Move, t)
	err = c.Operations.SubmitAfter(ctx, op, last)
	if errors.Is(err, operation.ErrReplaced) {
		return c.beginFollowing(ctx, m, done)
	}
	return op, err
}

// FollowRecoveries submits the moves for which no command waits: those of an interrupted command, and those
// that bring the claims of a pod together after the restore of a cluster. The leader calls it repeatedly, with
// the ID of its epoch.
func (c Planner) FollowRecoveries(ctx context.Context, epoch string, now time.Time) error {
	all, err := c.Operations.List(ctx)
	if err != nil {
		return err
	}
	var failed error
	var recovered []string
	for _, op := range all {
		if op.Transfer == nil || op.Active() || op.Error != "" || op.Epoch != epoch {
			continue
		}
		age := now.Sub(op.Finished)
		if op.Transfer.Recovery && age < operation.KeepFinished {
			recovered = append(recovered, op.Transfer.Claim)
		}
		if age < followAfter || age > followUntil {
			continue
		}
		for _, m := range op.Transfer.Then {
			if all[operation.TransferName(m.Claim)].Submitted.After(op.Submitted) {
				continue // It has begun, or the user has done something else with the claim.
			}
			if _, err := c.beginFollowing(ctx, m, op); err != nil {
				failed = errors.Join(failed, notMoved(m, err))
			}
		}
	}
	return errors.Join(failed, c.gatherRecovered(ctx, recovered, all, epoch))
}
