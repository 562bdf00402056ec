package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// gatherRecovered moves the claims of each pod to one node after the restore of a cluster. Each of the recovered
// claims has got its newest copy on the node that had it. These moves purge nothing, because no user was asked.
func (c Planner) gatherRecovered(ctx context.Context, recovered []string, operations map[string]operation.Operation, epoch string) error {
	if len(recovered) == 0 {
		return nil
	}
	bound, err := c.Bound(ctx)
	if err != nil {
		return err
	}
	if !areApart(bound) {
		return nil
	}
	groups, err := c.groupsOf(ctx, bound, recovered, nil)
	if err != nil {
		return err
	}
	var failed error
	for _, group := range groups {
		members := slices.DeleteFunc(slices.Clone(bound), func(v volumes.Volume) bool { return !slices.Contains(group, v.Name()) })
		isHeld := slices.ContainsFunc(group, func(claim string) bool { return holdsGroup(operations[operation.TransferName(claim)], epoch) })
		if !isHeld && areApart(members) {
			failed = errors.Join(failed, c.moveTogether(ctx, members, operations))
		}
	}
	return failed
}

func areApart(list []volumes.Volume) bool {
	return slices.ContainsFunc(list, func(v volumes.Volume) bool { return tiedTo(v) != tiedTo(list[0]) })
}

// holdsGroup reports whether the last transfer of a claim keeps the leader from moving the claims of its pods:
// it still runs, it has failed, or a user has asked for it, who may be moving them one after the other.
func holdsGroup(op operation.Operation, epoch string) bool {
	switch {
	case op.Active():
		return true
	case op.Transfer == nil, op.Epoch != epoch, op.Kind == operation.Rebind, op.Kind == operation.Convert:
		return false
	}
	byLeader := op.Transfer.Recovery || op.Transfer.Follows
	return op.Error != "" || !byLeader
}

// moveTogether moves volumes to the node of one that cannot move, or else to the node with most of their data.
func (c Planner) moveTogether(ctx context.Context, members []volumes.Volume, operations map[string]operation.Operation) error {
	var fixed, fullest string
	used := map[string]int64{}
	for _, v := range members {
		if !volumes.IsLocal(v.PV) {
			fixed = tiedTo(v)
			continue
		}
		bytes, err := c.sizeOf(ctx, v)
		if err != nil {
			return fmt.Errorf("measure %s: %w", v.Name(), err)
		}
		used[v.Node()] += bytes
		if used[v.Node()] >= used[fullest] {
			fullest = v.Node()
		}
	}
	target := cmp.Or(fixed, fullest)
	for _, v := range members {
		if !volumes.IsLocal(v.PV) || v.Node() == target {
			continue
		}
		m := operation.NextMove{Claim: v.Name(), Source: v.Node(), Target: target}
		if _, err := c.beginFollowing(ctx, m, operations[operation.TransferName(v.Name())]); err != nil {
			return notMoved(m, err)
		}
	}
	return nil
}
