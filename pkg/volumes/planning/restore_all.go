package planning

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// RestoreAllRequest describes the restore of several volumes from one snapshot.
type RestoreAllRequest struct {
	Claims    []string // namespace/name; nil for all claims of Namespace
	Namespace string
	Snapshot  string    // "" for the newest snapshot with one of the volumes
	Before    time.Time // of all backups in that snapshot, or zero
	Node      string    // "" for the node of each volume, or any if that is gone
	Dir       string    // as in a RestoreRequest
	Questions
}

func (r RestoreAllRequest) covers(claim string) bool {
	if r.Claims != nil {
		return slices.Contains(r.Claims, claim)
	}
	return strings.HasPrefix(claim, r.Namespace+"/")
}

// RestoreAll stages all volumes, stops their pods, and starts these when the last volume is in place. If one
// volume fails before that, all keep their data, and it returns the error. It continues without its caller.
func (c Planner) RestoreAll(ctx context.Context, r RestoreAllRequest, show progress.Func) ([]Result, error) {
	if err := c.giveWayToRescue(ctx); err != nil {
		return nil, err
	}
	plans, err := c.patiently(ctx, r.Waiting, func(copies.Preference) ([]Plan, error) { return c.planAll(ctx, r) })("")
	for _, p := range plans {
		if p.Err != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", p.Claim, p.Err))
		}
	}
	if err == nil && !plans[0].Resumes() {
		err = r.confirm(plans)
		if err == nil {
			err = c.startBatch(ctx, plans, show)
		}
	}
	if err != nil {
		return nil, err
	}
	return c.finishBatch(ctx, plans, show)
}

// planAll returns at least one plan, or an error.
func (c Planner) planAll(ctx context.Context, r RestoreAllRequest) ([]Plan, error) {
	sets, err := c.Sets(ctx) // first, so that all backups of a finished one are found
	if err != nil {
		return nil, err
	}
	found, err := c.FindCopies(ctx, volumes.Search{Afresh: true})
	if err != nil {
		return nil, err
	}
	app := applicationOf(found, r, sets)
	if plans := app.resume(); plans != nil {
		return plans, nil
	}
	snapshot, claims, err := app.choose()
	if err != nil {
		return nil, err
	}
	var plans []Plan
	for _, claim := range claims {
		if op := found.Operations[operation.TransferName(claim)]; op.Active() && !op.Transfer.Recovery {
			return nil, operation.BusyError{Running: op}
		}
		rule := copies.Rule{Wants: copies.Backup, Snapshot: snapshot, Prefer: copies.PreferBackup}
		plans = append(plans, c.planClaim(ctx, found, claimRequest{claim: claim, node: r.Node, dir: r.Dir, rule: rule}, rule.Prefer))
	}
	plans[len(plans)-1].transfer.AddNote(app.noteOthers(claims))
	if err := c.arrange(ctx, found, plans, layout{named: r.Node, spares: r.covers}); err != nil {
		return plans, err
	}
	return plans, c.markReplicas(ctx, found, plans, r.Questions)
}

// startBatch submits the transfers of the plans, also after an interrupt. If one is refused, the others end
// before they have staged anything.
func (c Planner) startBatch(ctx context.Context, plans []Plan, show progress.Func) error {
	batch := operation.Batch{ID: job.NewID()}
	for _, p := range plans {
		batch.Claims = append(batch.Claims, p.Claim)
		p.announce(func(u progress.Update) { show.Stepf("%s: %s", p.Claim, u) })
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), volumes.AcceptTimeout)
	defer cancel()
	for i := range plans {
		p := &plans[i]
		p.transfer.Batch = &batch
		c.start(ctx, p)
		if p.Err == nil && !batch.Has(p.running) {
			p.Err = operation.BusyError{Running: p.running}
		}
		if p.Err != nil {
			refusal := fmt.Errorf("%s: %w", p.Claim, p.Err)
			_, err := c.Operations.Abort(ctx, batch, refusal.Error())
			return errors.Join(refusal, err)
		}
	}
	return nil
}

// finishBatch shows the progress of all transfers until they have ended.
func (c Planner) finishBatch(ctx context.Context, plans []Plan, show progress.Func) ([]Result, error) {
	results := make([]Result, len(plans))
	var showing sync.Mutex
	var waiting sync.WaitGroup
	for i, p := range plans {
		p.Newer = nil // another copy of one claim would not fit the others
		waiting.Go(func() {
			results[i] = c.finish(ctx, p, func(u progress.Update) {
				showing.Lock()
				defer showing.Unlock()
				show.Stepf("%s: %s", p.Claim, u)
			})
		})
	}
	waiting.Wait()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(results, func(r Result) bool { return r.Err == nil }) {
		return results, nil
	}
	return nil, results[0].Err
}
