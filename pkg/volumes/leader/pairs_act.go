package leader

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const (
	// sizeAge is for how long the size of a volume that finds no standby is not measured again.
	sizeAge = 5 * time.Minute
	// retryAfter is the pause before a failed transfer that has stopped no pod is submitted again.
	retryAfter = time.Minute
)

// maintain takes the next step for each pair of a claim, or towards a new one.
func (p *pairs) maintain(ctx context.Context, c *pairedClaim) (acted bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	if p.claims[c.Claim] == nil {
		p.claims[c.Claim] = &claimMemory{since: time.Now()}
	}
	var failed []error
	problem := c.Judge(c.verdict.Since)
	paired := false
	for _, r := range c.Records {
		unwell := p.unwellFor(ctx, c, r)
		if c.AwaitsReplacement(r, unwell) && p.makeRoom(ctx, c, r.Standby) {
			acted = true
		}
		action := c.Decide(r, unwell)
		if action == standby.Promote && c.triedFailover() && !c.mayRetry() {
			action = standby.Wait
		}
		if err := p.act(ctx, c, r, action); !errors.Is(err, standby.ErrChanged) {
			failed = append(failed, err)
		}
		acted = acted || action != standby.Wait
		awaitsPromotion := r.State == standby.Promoted && r.Primary == c.Node
		if r.State.Live() || awaitsPromotion {
			paired = true
		}
	}
	if c.Mode != "" && !paired && !c.Busy && !c.pending {
		if missing := p.provide(ctx, c); missing != nil {
			problem = missing
		} else {
			acted = true
		}
	}
	p.note(ctx, c, problem)
	p.noteDiverged(ctx, c)
	return acted, errors.Join(failed...)
}

// triedFailover reports whether the last transfer of a claim was a failover.
func (c *pairedClaim) triedFailover() bool {
	return c.transfer.Transfer != nil && c.transfer.Transfer.Failover
}

// mayRetry reports whether the last transfer of a claim allows another one that no user asks for.
func (c *pairedClaim) mayRetry() bool {
	op := c.transfer
	if op.Error == "" {
		return true
	}
	return !op.Cancel && time.Since(op.Finished) > retryAfter
}

// unwellFor returns for how long the standby of a pair has been unwell.
func (p *pairs) unwellFor(ctx context.Context, c *pairedClaim, r standby.Record) time.Duration {
	if !r.State.Live() || !c.IsUnwell(r.Pair) {
		delete(p.unwell, r.ID)
		return 0
	}
	p.measure(ctx, c) // for the choice of another one
	p.unwell[r.ID] = cmp.Or(p.unwell[r.ID], c.Now)
	return c.Now.Sub(p.unwell[r.ID])
}

func (p *pairs) act(ctx context.Context, c *pairedClaim, r standby.Record, action standby.Action) error {
	switch action {
	case standby.Assign:
		_, err := p.Jobs.Run(ctx, r.Primary, job.Job{Kind: job.AssignStandby, Standby: c.Assignment(r.Pair)}, nil)
		return err
	case standby.SetFree:
		return p.Standbys.Set(ctx, r, standby.Free, p.epoch.ID)
	case standby.End:
		if c.IsUnwell(r.Pair) {
			p.claims[c.Claim].avoids = r.Standby
		}
		return p.Standbys.Set(ctx, r, standby.Ended, p.epoch.ID)
	case standby.Replace:
		return p.begin(ctx, c, c.Replacement(r.Pair))
	case standby.Retire:
		reason := volumedir.StandbyEnded
		if c.MayBeLastCopy(r.Pair) {
			reason = volumedir.NodeLost // it does not expire
		}
		if err := p.retire(ctx, c.Machines, r.Pair, reason); err != nil {
			return err
		}
		return p.Standbys.Delete(ctx, r.ID)
	case standby.Forget:
		return p.Standbys.Delete(ctx, r.ID)
	case standby.KeepCopy:
		return p.retire(ctx, c.Machines, r.Pair, volumedir.NodeLost)
	case standby.TakeOver:
		promoted, err := p.takeOver(ctx, c, r)
		if promoted && r.IsParked() {
			p.event(ctx, c.Claim, true, "NodeNotBack", "node "+r.Primary+" is not back from its reboot with the volume, so the standby copy on "+r.Standby+" takes over")
		} else if promoted {
			p.event(ctx, c.Claim, true, "VolumeDiskDead", "the volume disk of node "+r.Primary+" is dead, so the standby copy on "+r.Standby+" takes over")
		}
		return err
	case standby.Promote:
		return p.submitPromotion(ctx, c, r)
	case standby.SetAside:
		return p.setAside(ctx, r)
	}
	return nil
}

func (p *pairs) retire(ctx context.Context, machines map[string]standby.Machine, pair standby.Pair, reason volumedir.Reason) error {
	origin, err := p.retiredAs(ctx, machines, pair, reason)
	if err != nil {
		return err
	}
	j := job.Job{Kind: job.RetireStandby, Standby: standby.Assignment{Pair: pair}, Origin: origin}
	_, err = p.Jobs.Run(ctx, pair.Standby, j, nil)
	return err
}

// setAside keeps the last state of a former primary in its trash. Its pods stay fenced until then.
func (p *pairs) setAside(ctx context.Context, r standby.Record) error {
	err := planning.For(p.Cluster).SetAsideOne(ctx, r.Primary, r.Directory, func(message string) {
		log.G(ctx).WithField("node", r.Primary).WithField("reason", message).Warn("kept data of returned node")
		p.event(ctx, r.Claim, true, "VolumeDataKept", "node "+r.Primary+" has returned: "+message)
	})
	if err != nil {
		return err
	}
	return p.Standbys.Set(ctx, r, standby.Ended, p.epoch.ID)
}
