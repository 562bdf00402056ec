package planning

import (
	"cmp"
	"context"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// Rescue is a volume, and the copy that it gets if its node is lost.
type Rescue struct {
	volumes.Volume
	Copy copies.Copy
	Err  error // why there is none
	// Pair has the volume's standby copy, unless it is zero.
	Pair standby.Record
	// TakesOver is set if the claim would fail over to that copy now.
	TakesOver bool
}

// Rescues returns the volumes by node, without those that are deleted with their pod. For a node that
// runs, only backups count, because the trash expires. It asks the nodes only if one with volumes is down.
func (c Planner) Rescues(ctx context.Context, down func(node string) bool, s volumes.Search) (map[string][]Rescue, error) {
	found, err := c.FindBackups(ctx)
	if err == nil && slices.ContainsFunc(found.Volumes(), func(v volumes.Volume) bool { return down(v.Node()) }) {
		found, err = c.AskNodes(ctx, found, s)
	}
	if err != nil {
		return nil, err
	}
	pairs, err := volumelist.For(c.Cluster).ReadPairings(ctx)
	if err != nil {
		return nil, err
	}
	byNode := map[string][]Rescue{}
	for _, v := range slices.DeleteFunc(found.Volumes(), volumes.Volume.Ephemeral) {
		rule := rescueRule(v)
		if !down(v.Node()) {
			rule.Wants = copies.Backup
		}
		choice, err := found.Choose(v.Name(), rule)
		if choice.Taken.Kind != "" {
			err = nil // It gets at least this copy, whatever a silent node has.
		}
		serving, _ := standby.PairsOf(pairs.Records, v.Node(), v.Directory())
		r := Rescue{Volume: v, Copy: choice.Taken, Err: err, Pair: serving, TakesOver: pairs.StatusOf(v).Armed}
		byNode[v.Node()] = append(byNode[v.Node()], r)
	}
	return byNode, nil
}

// rescueRule takes the newest copy of a volume that is not on its node.
func rescueRule(v volumes.Volume) copies.Rule {
	return copies.Rule{Of: v.Identity(), Into: v.PV.Name, Without: v.Node()}
}

// RescueRequest describes the recovery of the volumes of lost nodes.
type RescueRequest struct {
	// Lost is one node, or "" for all that have left the cluster or are declared lost.
	Lost     string
	Snapshot string // "" for the newest copies
	Node     string // gets the volumes; "" for any
	Prefer   copies.Preference
	Questions
}

// PlanRescue returns a plan for each volume of the lost nodes. One without a copy has an error.
func (c Planner) PlanRescue(ctx context.Context, r RescueRequest) ([]Plan, error) {
	if err := c.giveWayToRescue(ctx); err != nil {
		return nil, err
	}
	return r.decide(r.Prefer, c.patiently(ctx, r.Waiting, func(prefer copies.Preference) ([]Plan, error) {
		r.Prefer = prefer
		return c.planRescue(ctx, r)
	}))
}

func (c Planner) planRescue(ctx context.Context, r RescueRequest) ([]Plan, error) {
	found, err := c.FindCopies(ctx, volumes.Search{Afresh: true})
	if err != nil {
		return nil, err
	}
	byNode := map[string][]volumes.Volume{}
	for _, v := range slices.DeleteFunc(found.Volumes(), volumes.Volume.Ephemeral) {
		byNode[v.Node()] = append(byNode[v.Node()], v)
	}
	var plans []Plan
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		lost, err := c.GoneOrLost(ctx, node)
		if err != nil {
			return nil, err
		}
		if lost && cmp.Or(r.Lost, node) == node {
			plans = append(plans, c.planNode(ctx, found, byNode[node], r)...)
		}
	}
	spares := func(claim string) bool {
		return slices.ContainsFunc(plans, func(p Plan) bool { return p.Claim == claim })
	}
	if err := c.arrange(ctx, found, plans, layout{named: r.Node, spares: spares}); err != nil {
		return nil, err
	}
	for i, p := range plans {
		if p.begins() {
			plans[i].transfer.AddNote(c.ephemeralNote(ctx, p.Node))
			plans[i].transfer.AddNote(c.taintNote(ctx, p.Node))
			plans[i].transfer.AddNote(c.misfitNote(ctx, p.transfer, p.Node))
		}
	}
	return plans, nil
}

// planNode returns the plans for the volumes of one node. They stay together, because a pod may use several.
func (c Planner) planNode(ctx context.Context, found volumes.Found, list []volumes.Volume, r RescueRequest) []Plan {
	lost := list[0].Node()
	plans := make([]Plan, len(list))
	for i, v := range list {
		op := found.Operations[operation.TransferName(v.Name())]
		if op.Active() && isRescue(op, lost) && !op.Transfer.Recovery && r.Snapshot == "" {
			plans[i] = resume(op)
			continue
		}
		rule := rescueRule(v)
		rule.Prefer = r.Prefer
		rule.Snapshot = r.Snapshot
		if r.Snapshot != "" {
			rule.Wants = copies.Backup
		}
		plans[i] = Plan{Claim: v.Name(), Volume: v.PV.Name}
		plans[i].setChoice(found.Choose(v.Name(), rule))
	}
	target, noTarget := c.place(ctx, cmp.Or(r.Node, c.likelyTarget(ctx, found, lost, plans)), lost, found.Volumes())
	for i, v := range list {
		p := &plans[i]
		if p.Err != nil || p.Resumes() {
			continue
		}
		t, err := c.requestedTransferOf(ctx, v)
		p.Err = cmp.Or(noTarget, err)
		p.Node = target
		if p.Taken.Kind == copies.Standby && r.Node == "" { // arrange corrects this if its pods have other claims
			p.Node = p.Taken.Node
		}
		t.Target = target
		p.take(t)
	}
	return plans
}

// likelyTarget returns the node that an interrupted command has chosen, else one that has a chosen copy
// on its disk, else "".
func (c Planner) likelyTarget(ctx context.Context, found volumes.Found, lost string, plans []Plan) string {
	var candidates []string
	for _, name := range slices.Sorted(maps.Keys(found.Operations)) {
		if op := found.Operations[name]; isRescue(op, lost) && op.Error == "" {
			candidates = append(candidates, destinationOf(*op.Transfer))
		}
	}
	for _, p := range plans {
		if p.Taken.Kind != "" && p.Taken.Kind != copies.Backup {
			candidates = append(candidates, p.Taken.Node)
		}
	}
	for _, name := range candidates {
		if found.Facts.Lost[name] { // its Node can still seem ready
			continue
		}
		node, err := c.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		if err == nil && nodefacts.Ready(node) {
			return name
		}
	}
	return ""
}

func isRescue(op operation.Operation, node string) bool {
	return op.Transfer != nil && op.Transfer.Lost && op.Transfer.Source == node
}

// Rescue runs the plans of PlanRescue, and returns a result for each.
func (c Planner) Rescue(ctx context.Context, plans []Plan, show progress.Func) []Result {
	return c.performAll(ctx, plans, show)
}

// RestoreLost plans and runs a rescue.
func (c Planner) RestoreLost(ctx context.Context, r RescueRequest, show progress.Func) ([]Result, error) {
	plans, err := c.PlanRescue(ctx, r)
	if err == nil {
		err = r.confirm(plans)
	}
	if err != nil {
		return nil, err
	}
	return c.Rescue(ctx, plans, show), ctx.Err()
}

// giveWayToRescue ends the transfers that need a node which is lost or has left the cluster. It must precede
// the search for copies, because these transfers still change where the data is. A recovery that waits is
// left to the transfer that replaces it.
func (c Planner) giveWayToRescue(ctx context.Context) error {
	all, err := c.Operations.List(ctx)
	if err != nil {
		return err
	}
	ending := map[string]string{} // a dead node, by claim
	for _, op := range all {
		t := op.Transfer
		if t == nil || (t.Recovery && t.Reversible()) {
			continue
		}
		for _, node := range []string{t.Source, t.Target} {
			if !op.Needs(node) {
				continue
			}
			lost, err := c.GoneOrLost(ctx, node)
			if err == nil && lost {
				ending[t.Claim] = node
				err = c.MarkDead(ctx, op, node)
			}
			if err != nil {
				return err
			}
		}
	}
	for claim, node := range ending {
		_, _ = c.GiveWay(ctx, claim, node) // the plan of that claim reports it, and the others go on
	}
	return ctx.Err()
}
