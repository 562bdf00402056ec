package leader

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/volumes/internal/scheduling"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// restartTime is for how long a pod without a template is expected back with the same needs.
const restartTime = 10 * time.Minute

// findUsers sets what the pods of a claim share. Without any, the last ones count while their other claim
// exists.
func (c *pairedClaim) findUsers(objects *scheduling.Cluster) {
	own := c.volume.Claim
	if own == nil {
		return
	}
	users := objects.UsersOf(c.Claim)
	c.used = len(users) > 0
	last := c.verdict.Pods.Shared
	if !c.used && objects.Claims[own.Namespace+"/"+last.Claim] != nil {
		c.Shared = last
	}
	for _, u := range users {
		for _, name := range scheduling.ClaimsOf(&u.Pod.Spec) {
			if name != own.Name && tiesToNode(objects.Claims[own.Namespace+"/"+name], own) {
				c.Shared = standby.Shared{User: u.Name, Claim: name}
			}
		}
	}
}

// tiesToNode reports whether another claim of a pod, which is nil until it exists, keeps it on one node.
func tiesToNode(other, own *corev1.PersistentVolumeClaim) bool {
	if other == nil {
		return true
	}
	forManyNodes := slices.Contains(other.Spec.AccessModes, corev1.ReadWriteMany) || slices.Contains(other.Spec.AccessModes, corev1.ReadOnlyMany)
	return !forManyNodes || ptr.Equal(other.Spec.StorageClassName, own.Spec.StorageClassName)
}

// fitPods sets the Misfit of each claim, and must be the last change of their views. The claims of a node
// fail over together, so their pods compete for the standbys.
func (seen observation) fitPods(ctx context.Context, objects *scheduling.Cluster) {
	losses := map[string]*scheduling.Simulation{} // by node
	mayArm := map[string]bool{}                   // by the ID of a pair that takes over with a lease, if its pods fit
	for _, c := range seen.claims {
		for _, r := range c.Records {
			lacksLease := r.ID == c.Serving().ID && errors.Is(c.CheckFailover(), standby.ErrNoLease)
			mayArm[r.ID] = lacksLease || c.failsOverWith(r)
		}
		if c.Node != "" && losses[c.Node] == nil {
			losses[c.Node] = objects.Simulate(ctx, c.Node, seen.movesFrom(c.Node, (*pairedClaim).failsOverWith))
		}
	}
	for _, c := range seen.claims {
		// after moves the claim to a server after some of the other pairs.
		after := func(server string, counts func(*pairedClaim, standby.Record) bool) standby.Misfit {
			own := scheduling.Move{Claim: c.Claim, To: server}
			others := slices.DeleteFunc(seen.movesFrom(c.Node, counts), func(m scheduling.Move) bool { return m.Claim == c.Claim })
			return objects.Simulate(ctx, c.Node, append(others, own)).Check(ctx, own)
		}
		// A new standby must leave room for all other pairs, also for those that begin later in this pass.
		isLatest := func(other *pairedClaim, r standby.Record) bool { return r.ID == other.Latest().ID }
		known := map[string]standby.Misfit{} // by server
		c.Misfit = func(server string) standby.Misfit {
			if _, found := known[server]; !found {
				known[server] = after(server, isLatest)
			}
			return known[server]
		}
		serving := c.Serving()
		if serving.ID == "" {
			continue
		}
		found := losses[c.Node].Check(ctx, scheduling.Move{Claim: c.Claim, To: serving.Standby})
		switch {
		case !c.used && c.verdict.Pair == serving.ID && c.Now.Sub(c.verdict.Pods.Seen) < restartTime:
			found = c.verdict.Pods.Misfit
		case found.Fits():
		case c.Mode == standby.Auto:
			c.Unaccompanied = found
			found = after(serving.Standby, func(_ *pairedClaim, r standby.Record) bool { return mayArm[r.ID] })
		default: // a person recovers all claims of the node
			found = after(serving.Standby, isLatest)
		}
		known[serving.Standby] = found
	}
}

// failsOverWith reports whether a pair takes over if its pods fit, or has done so.
func (c *pairedClaim) failsOverWith(r standby.Record) bool {
	if r.ID == c.Serving().ID {
		err := c.CheckFailover()
		return err == nil || errors.Is(err, standby.ErrRebooting)
	}
	isBeingBound := c.Node == "" && c.Rescuing && c.transfer.Transfer.Entry == r.ID
	return r.State == standby.Promoted && (c.Node == r.Standby || isBeingBound)
}

// movesFrom returns the moves of some pairs of a node: first the promoted ones, then the oldest.
func (seen observation) movesFrom(node string, counts func(*pairedClaim, standby.Record) bool) (moves []scheduling.Move) {
	var records []standby.Record
	for _, c := range seen.claims {
		for _, r := range c.Records {
			if r.Primary == node && counts(c, r) {
				records = append(records, r)
			}
		}
	}
	rank := func(r standby.Record) int64 {
		if r.State == standby.Promoted {
			return 0
		}
		return r.Created.UnixNano()
	}
	slices.SortStableFunc(records, func(a, b standby.Record) int { return cmp.Compare(rank(a), rank(b)) })
	for _, r := range records {
		moves = append(moves, scheduling.Move{Claim: r.Claim, To: r.Standby})
	}
	return moves
}

// conclude replaces the stored verdict of a claim by the current one.
func (c *pairedClaim) conclude() {
	c.verdict = c.Conclude(c.verdict)
	if c.pending {
		c.verdict.Since = time.Time{} // it has no data to protect
	}
	if !c.used {
		return
	}
	c.verdict.Pods = standby.LastPods{Seen: c.verdict.Checked, Shared: c.Shared}
	if serving := c.Serving(); serving.ID != "" {
		c.verdict.Pods.Misfit = c.Misfit(serving.Standby)
	}
}
