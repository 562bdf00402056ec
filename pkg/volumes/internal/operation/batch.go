package operation

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// batchesDir is the directory of the tallies in the cluster state.
const batchesDir = "volumes/batches"

// Batch names restores that succeed or are undone together. Each is the ordinary transfer of its claim.
type Batch struct {
	ID     string   `json:"id"`
	Claims []string `json:"claims"`
}

// Has reports whether an operation belongs to the batch.
func (b Batch) Has(op Operation) bool {
	return op.Transfer != nil && op.Transfer.Batch != nil && op.Transfer.Batch.ID == b.ID
}

// Tally is how far the transfers of a batch have come. It is one document, so that the last swap and a failure
// cannot both count.
type Tally struct {
	Batch
	Changed time.Time `json:"changed"`
	// Done has the last step that each claim has reported.
	Done map[string]Step `json:"done,omitempty"`
	// Cause is why all transfers are undone, or "".
	Cause string `json:"cause,omitempty"`
}

// Behind returns the claims that have not completed a step.
func (t Tally) Behind(step Step) []string {
	return slices.DeleteFunc(slices.Clone(t.Claims), func(claim string) bool {
		return slices.Index(Steps, t.Done[claim]) >= slices.Index(Steps, step)
	})
}

// Committed reports whether all directories are swapped for good.
func (t Tally) Committed() bool { return t.Cause == "" && len(t.Behind(StepSwap)) == 0 }

// Arrive records that a claim has completed a step. It is safe to repeat.
func (s Store) Arrive(ctx context.Context, b Batch, claim string, step Step) (Tally, error) {
	return s.changeTally(ctx, b, func(t *Tally) {
		if slices.Contains(t.Behind(step), claim) {
			t.Done[claim] = step
			t.Changed = time.Now()
		}
	})
}

// Abort fails a batch, unless that is committed or has failed already.
func (s Store) Abort(ctx context.Context, b Batch, cause string) (Tally, error) {
	return s.changeTally(ctx, b, func(t *Tally) {
		if t.Cause == "" && !t.Committed() {
			t.Cause = cause
			t.Changed = time.Now()
		}
	})
}

func (s Store) changeTally(ctx context.Context, b Batch, change func(*Tally)) (changed Tally, _ error) {
	err := state.Update(ctx, s.Documents, batchesDir+"/"+b.ID, func(now *Tally) error {
		now.Batch = b
		if now.Done == nil {
			now.Done = map[string]Step{}
		}
		change(now)
		changed = *now
		return nil
	})
	return changed, err
}

// DeleteOldTallies deletes the old tallies of batches without an active transfer.
func (s Store) DeleteOldTallies(ctx context.Context) error {
	tallies, err := state.List[Tally](ctx, s.Documents, batchesDir)
	if len(tallies) == 0 {
		return err
	}
	all, err := s.List(ctx)
	if err != nil {
		return err
	}
	for id, t := range tallies {
		active := slices.ContainsFunc(t.Claims, func(claim string) bool {
			op := all[TransferName(claim)]
			return op.Active() && t.Has(op)
		})
		if active || time.Since(t.Changed) < KeepFinished {
			continue
		}
		if err := state.Delete(ctx, s.Documents, batchesDir+"/"+id); err != nil {
			return err
		}
	}
	return nil
}
