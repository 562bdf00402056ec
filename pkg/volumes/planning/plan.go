package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
)

// Plan is how a claim gets data back.
type Plan struct {
	Claim string // namespace/name
	// Volume is the name of its PersistentVolume. It is set for the volumes of lost nodes.
	Volume string
	// Choice is empty if there is no copy to take, or if the transfer runs already.
	copies.Choice
	// Node gets the volume.
	Node string
	// Replaces is the node on which the current data of the claim goes to the trash, or "".
	Replaces string
	// Replicas is set if that data belongs to a replica, unless the user has allowed to replace it.
	Replicas []replicas.Set
	// Moves follow the transfer. They bring a copy from the node that has it to Node, or other claims of its pods.
	Moves []PlannedMove
	Err   error

	transfer operation.Transfer
	running  operation.Operation // that an interrupted command has left
}

// Questions lets a command ask its user. Its functions may be nil.
type Questions struct {
	// TakeNewest is called with the plans that pass over a newer copy, and reports whether to take those.
	TakeNewest func([]Plan) (bool, error)
	// Confirm is called with the plans that replace or move data, or that do without the answer of
	// a node. It can refuse. Without it, a command refuses to replace the data of replicas.
	Confirm func([]Plan) error
	// ReplaceReplicas lets a command replace the data of replicas like that of other claims.
	ReplaceReplicas bool
	// Waiting is told for which node or check the command waits.
	Waiting progress.Func
}

// planner makes the plans of a command from a fresh view of the cluster.
type planner func(copies.Preference) ([]Plan, error)

// patiently returns a planner that tries again while a plan awaits a node. It gives the node as much time as
// a job would, which covers a restart of kelp there. Afterwards, the plan keeps its error. It also waits for
// the checks of doubted backups.
func (c Planner) patiently(ctx context.Context, waiting progress.Func, plan planner) planner {
	plan = c.afterChecks(ctx, waiting, plan)
	return func(prefer copies.Preference) ([]Plan, error) {
		deadline := time.Now().Add(c.Jobs.Patience)
		for attempt := 0; ; attempt++ {
			plans, err := plan(prefer)
			i := slices.IndexFunc(plans, Plan.AwaitsNode)
			if err != nil || i < 0 || time.Now().After(deadline) {
				return plans, err
			}
			if attempt == 0 {
				waiting.Stepf("waiting for a node that has had the volume of %s", plans[i].Claim)
			}
			poll.Pause(ctx, c.Jobs.Pause)
		}
	}
}

// AwaitsNode reports whether the plan has failed because a node that can have the newest data is silent.
func (p Plan) AwaitsNode() bool { return errors.Is(p.Err, copies.ErrAwaitsNode) }

// setChoice records the result of a choice. One that awaits a node takes nothing, but offers what is at hand.
func (p *Plan) setChoice(choice copies.Choice, err error) {
	p.Err = err
	switch {
	case err == nil:
		p.Choice = choice
	case choice.Taken.Kind != "" && choice.ForCopy:
		p.Err = fmt.Errorf("%w; without that node, the claim has %s --to NEW-CLAIM", err, choice.Taken.Offer())
	case choice.Taken.Kind != "":
		p.Err = fmt.Errorf("%w; without that node, the claim has %s", err, choice.Taken.Offer())
	}
}

// decide returns the plans for a preference. Without one, the user can choose the newest copies.
func (q Questions) decide(prefer copies.Preference, plan planner) ([]Plan, error) {
	plans, err := plan(prefer)
	older := slices.DeleteFunc(slices.Clone(plans), func(p Plan) bool { return p.Newer == nil })
	if err != nil || prefer != "" || len(older) == 0 || q.TakeNewest == nil {
		return plans, err
	}
	newest, err := q.TakeNewest(older)
	if err != nil || !newest {
		return plans, err
	}
	return plan(copies.PreferNewest)
}

func (q Questions) confirm(plans []Plan) error {
	harmless := func(p Plan) bool {
		keepsAll := p.Replaces == "" && len(p.Replicas) == 0 && len(p.Moves) == 0
		knowsAll := len(p.Unasked) == 0 || p.ForCopy || p.Taken.State == copies.InUse
		return keepsAll && knowsAll || p.Err != nil
	}
	plans = slices.DeleteFunc(slices.Clone(plans), harmless)
	if conflict, found := ReplicasIn(plans); found && q.Confirm == nil {
		return conflict
	}
	if len(plans) == 0 || q.Confirm == nil {
		return nil
	}
	return q.Confirm(plans)
}

// Resumes reports whether the plan only waits for a transfer that an earlier command has begun.
func (p Plan) Resumes() bool { return p.running.ID != "" }

// begins reports whether the plan submits a transfer.
func (p Plan) begins() bool { return p.Err == nil && !p.Resumes() && p.Taken.State != copies.InUse }

// resume returns the plan that waits for an operation.
func resume(op operation.Operation) Plan {
	return Plan{Claim: op.Transfer.Claim, Node: destinationOf(*op.Transfer), transfer: *op.Transfer, running: op}
}

// take completes the plan with a transfer that has the target for a backup.
func (p *Plan) take(t operation.Transfer) {
	t.Take(p.Choice)
	if t.Claim != p.Taken.Claim { // a copy in another claim starts a history of its own
		t.Origin = ""
		if t.Source != "" { // like an import, it continues the history of the volume that it replaces
			t.Stamp = nil
		}
	}
	p.transfer = t
	p.Node = cmp.Or(p.Node, t.Target)
	if !t.Lost {
		p.Replaces = t.Source
	}
}

// afterChecks returns a planner that passes over no backup for damage that only an earlier check has found.
func (c Planner) afterChecks(ctx context.Context, show progress.Func, plan planner) planner {
	started := time.Now()
	return func(prefer copies.Preference) ([]Plan, error) {
		plans, err := plan(prefer)
		if err != nil || !slices.ContainsFunc(plans, func(p Plan) bool { return len(p.Doubted) > 0 }) {
			return plans, err
		}
		for _, p := range plans {
			if _, err := c.CheckDoubted(ctx, p.Choice, started, show); err != nil {
				return nil, err
			}
		}
		return plan(prefer)
	}
}
