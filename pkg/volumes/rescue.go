package volumes

import (
	"cmp"
	"context"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// Rescue is a volume, and the copy that it gets if its node is lost.
type Rescue struct {
	Volume
	Copy copies.Copy
	Err  error // why there is none
	// Pair has the volume's standby copy, unless it is zero.
	Pair standby.Record
	// TakesOver is set if the claim would fail over to that copy now.
	TakesOver bool
}

// Rescues returns the volumes by node, without those that are deleted with their pod. For a node that
// runs, only backups count, because the trash expires. It asks the nodes only if one with volumes is down.
func (c *Cluster) Rescues(ctx context.Context, down func(node string) bool, s Search) (map[string][]Rescue, error) {
	found, err := c.findBackups(ctx)
	if err == nil && slices.ContainsFunc(found.volumes(), func(v Volume) bool { return down(v.Node()) }) {
		found, err = c.askNodes(ctx, found, s)
	}
	if err != nil {
		return nil, err
	}
	pairs, err := c.readPairings(ctx)
	if err != nil {
		return nil, err
	}
	byNode := map[string][]Rescue{}
	for _, v := range slices.DeleteFunc(found.volumes(), Volume.Ephemeral) {
		rule := rescueRule(v)
		if !down(v.Node()) {
			rule.Wants = copies.Backup
		}
		choice, err := found.Choose(v.Name(), rule)
		if choice.Taken.Kind != "" {
			err = nil // It gets at least this copy, whatever a silent node has.
		}
		serving, _ := standby.PairsOf(pairs.records, v.Node(), v.Directory())
		r := Rescue{Volume: v, Copy: choice.Taken, Err: err, Pair: serving, TakesOver: pairs.statusOf(v).Armed}
		byNode[v.Node()] = append(byNode[v.Node()], r)
	}
	return byNode, nil
}

// rescueRule takes the newest copy of a volume that is not on its node.
func rescueRule(v Volume) copies.Rule {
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
func (c *Cluster) PlanRescue(ctx context.Context, r RescueRequest) ([]Plan, error) {
	if err := c.giveWayToRescue(ctx); err != nil {
		return nil, err
	}
	return r.decide(r.Prefer, c.patiently(ctx, r.Waiting, func(prefer copies.Preference) ([]Plan, error) {
		r.Prefer = prefer
		return c.planRescue(ctx, r)
	}))
}

func (c *Cluster) planRescue(ctx context.Context, r RescueRequest) ([]Plan, error) {
	found, err := c.FindCopies(ctx, Search{Afresh: true})
	if err != nil {
		return nil, err
	}
	byNode := map[string][]Volume{}
	for _, v := range slices.DeleteFunc(found.volumes(), Volume.Ephemeral) {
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
func (c *Cluster) planNode(ctx context.Context, found Found, list []Volume, r RescueRequest) []Plan {
	lost := list[0].Node()
	plans := make([]Plan, len(list))
	for i, v := range list {
		op := found.operations[operation.TransferName(v.Name())]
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
	target, noTarget := c.place(ctx, cmp.Or(r.Node, c.likelyTarget(ctx, found, lost, plans)), lost, found.volumes())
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
func (c *Cluster) likelyTarget(ctx context.Context, found Found, lost string, plans []Plan) string {
	var candidates []string
	for _, name := range slices.Sorted(maps.Keys(found.operations)) {
		if op := found.operations[name]; isRescue(op, lost) && op.Error == "" {
			candidates = append(candidates, destinationOf(*op.Transfer))
		}
	}
	for _, p := range plans {
		if p.Taken.Kind != "" && p.Taken.Kind != copies.Backup {
			candidates = append(candidates, p.Taken.Node)
		}
	}
	for _, name := range candidates {
		if found.facts.Lost[name] { // its Node can still seem ready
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
func (c *Cluster) Rescue(ctx context.Context, plans []Plan, show progress.Func) []Result {
	return c.performAll(ctx, plans, show)
}

// RestoreLost plans and runs a rescue.
func (c *Cluster) RestoreLost(ctx context.Context, r RescueRequest, show progress.Func) ([]Result, error) {
	plans, err := c.PlanRescue(ctx, r)
	if err == nil {
		err = r.confirm(plans)
	}
	if err != nil {
		return nil, err
	}
	return c.Rescue(ctx, plans, show), ctx.Err()
}

// GoneOrLost reports whether a machine has left the cluster, or was declared lost and has not returned.
func (c *Cluster) GoneOrLost(ctx context.Context, name string) (bool, error) {
	if gone, err := c.Gone(ctx, name); gone || err != nil {
		return gone, err
	}
	node, err := c.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil && machines.IsLost(node) && !nodefacts.Ready(node), err
}
