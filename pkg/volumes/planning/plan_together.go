package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/internal/together"
)

// layout is what a command says about the nodes of its plans.
type layout struct {
	// named is the node that the user has chosen, or "".
	named string
	// spares reports whether the command recovers a claim, so that kelp proposes to purge none of its copies.
	spares func(claim string) bool
	// saved are pods and workloads that the command is about to create.
	saved []runtime.Object
}

// PlannedMove is a move that follows the transfer of a Plan.
type PlannedMove struct {
	operation.NextMove
	bytes int64 // It is negative if the size is not known.
}

// String describes the move, as a part of a sentence.
func (m PlannedMove) String() string {
	text := fmt.Sprintf("afterwards, %s moves from node %s to node %s", m.Claim, m.Source, m.Target)
	if m.Needed {
		text += ", because a pod needs its claims on one node"
	}
	return text
}

// arrange completes the plans of a command. It sends the claims of each pod to one node, adds the moves that
// this takes, and checks that all of it fits.
func (c Planner) arrange(ctx context.Context, found volumes.Found, plans []Plan, l layout) error {
	var claims []string
	for _, p := range plans {
		claims = append(claims, p.Claim)
	}
	groups, err := c.groupsOf(ctx, found.Bound, claims, l.saved)
	if err != nil {
		return err
	}
	for _, group := range groups {
		if err := c.gather(ctx, found, plans, group, l.named); err != nil {
			return err
		}
	}
	for i, p := range plans {
		if p.begins() && p.Node != p.transfer.Target {
			own := operation.NextMove{Claim: p.Claim, Source: p.transfer.Target, Target: p.Node, Needed: groups.With(p.Claim) != nil}
			plans[i].Moves = append(p.Moves, PlannedMove{NextMove: own, bytes: p.Taken.Bytes})
		}
	}
	c.checkRoom(ctx, found, plans, func(claim string) bool { return l.spares(claim) || groups.With(claim) != nil })
	for i, p := range plans {
		for _, m := range p.Moves {
			plans[i].transfer.Then = append(plans[i].transfer.Then, m.NextMove)
		}
	}
	return nil
}

// tiedTo returns the only node on which pods can mount the volume, or "" if there are several.
func tiedTo(v volumes.Volume) string {
	if volumes.IsLocal(v.PV) {
		return v.Node()
	}
	return volumes.OnlyHostOf(v.PV)
}

// groupsOf returns the groups to which some claims belong. These claims need not exist yet.
func (c Planner) groupsOf(ctx context.Context, bound []volumes.Volume, claims []string, saved []runtime.Object) (groups together.Groups, _ error) {
	byNamespace := map[string][]string{}
	for _, claim := range claims {
		namespace, _, _ := strings.Cut(claim, "/")
		byNamespace[namespace] = append(byNamespace[namespace], claim)
	}
	for namespace, tied := range byNamespace {
		for _, v := range bound {
			if v.Claim.Namespace == namespace && tiedTo(v) != "" && !slices.Contains(tied, v.Name()) {
				tied = append(tied, v.Name())
			}
		}
		if len(tied) < 2 {
			continue
		}
		live, err := together.Read(ctx, c.Kube, namespace)
		if err != nil {
			return nil, err
		}
		groups = append(groups, together.Find(append(live, saved...), tied)...)
	}
	return slices.DeleteFunc(groups, func(group []string) bool {
		return !slices.ContainsFunc(group, func(claim string) bool { return slices.Contains(claims, claim) })
	}), nil
}

// gather gives the plans for the claims of one group the same node. They join the claims that stay as they are.
// If the user has named a node, those claims move there instead.
func (c Planner) gather(ctx context.Context, found volumes.Found, plans []Plan, group []string, named string) error {
	var members []*Plan
	var others []string
	for _, claim := range group {
		if i := slices.IndexFunc(plans, func(p Plan) bool { return p.Claim == claim && p.begins() }); i >= 0 {
			members = append(members, &plans[i])
		} else {
			others = append(others, claim)
		}
	}
	if len(members) == 0 {
		return nil
	}
	first := members[0]
	var occupied []string
	for _, claim := range others {
		node := nodeOf(found, claim)
		if node == "" {
			continue
		}
		lost, err := c.GoneOrLost(ctx, node)
		switch {
		case err != nil:
			return err
		case lost:
			first.transfer.AddNote(fmt.Sprintf("its pods also need %s, which is still on the lost node %s", claim, node))
		case named != "" && node != named:
			c.bringAlong(ctx, found, first, operation.NextMove{Claim: claim, Source: node, Target: named, Needed: true})
		default:
			occupied = append(occupied, node)
		}
	}
	node := cmp.Or(named, commonNode(members, occupied))
	for _, p := range members {
		p.Node = node
		p.Err = first.Err
		if p.Taken.Kind == copies.Backup {
			p.transfer.Target = node
		}
	}
	return nil
}

// nodeOf returns the node on which a claim is, or will be after its transfer. It is "" if there is none.
func nodeOf(f volumes.Found, claim string) string {
	if op := f.Operations[operation.TransferName(claim)]; op.Active() && op.Transfer.Step != operation.StepUndo {
		return destinationOf(*op.Transfer)
	}
	for _, v := range f.Bound {
		if v.Name() == claim {
			return tiedTo(v)
		}
	}
	return ""
}

// commonNode returns the node for the plans of a group whose other claims occupy some nodes. Without such
// claims, the largest copy that is on a node decides, because a backup can go anywhere.
func commonNode(members []*Plan, occupied []string) string {
	weight := func(p *Plan) int64 {
		if p.Taken.Kind == copies.Backup {
			return -1
		}
		return max(p.Taken.Bytes, 0)
	}
	node := slices.MaxFunc(members, func(a, b *Plan) int { return cmp.Compare(weight(a), weight(b)) }).Node
	if len(occupied) == 0 || slices.Contains(occupied, node) {
		return node
	}
	return occupied[0]
}

// bringAlong adds the move of another claim to a plan, or fails the plan if that claim cannot move.
func (c Planner) bringAlong(ctx context.Context, found volumes.Found, p *Plan, m operation.NextMove) {
	v, exists := found.VolumeOf(m.Claim)
	if !exists || !volumes.IsLocal(v.PV) {
		p.Err = fmt.Errorf("its pods also need %s, which kelp cannot move from node %s: leave out --node", m.Claim, m.Source)
		return
	}
	bytes, err := c.sizeOf(ctx, v)
	switch {
	case errors.Is(err, errNoDirectory):
		p.transfer.AddNote(fmt.Sprintf("its pods also need %s, whose directory on node %s is missing: kelp volume restore %[1]s", m.Claim, m.Source))
	case err != nil:
		p.Err = fmt.Errorf("its pods also need %s, which cannot move to node %s: %w", m.Claim, m.Target, err)
	default:
		p.Moves = append(p.Moves, PlannedMove{NextMove: m, bytes: bytes})
	}
}
