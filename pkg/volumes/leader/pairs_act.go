package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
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
	var problem error
	paired := false
	for _, r := range c.records {
		action := c.Decide(r, p.unwellFor(ctx, c, r))
		if action == standby.Promote && !c.mayRetry() {
			action = standby.Wait
		}
		if err := p.act(ctx, c, r, action); !errors.Is(err, standby.ErrChanged) {
			failed = append(failed, err)
		}
		acted = acted || action != standby.Wait
		awaitsPromotion := r.State == standby.Promoted && r.Primary == c.Node
		if r.State.Live() || awaitsPromotion {
			paired = true
			problem = c.Judge(r)
		}
	}
	if c.Mode != "" && !paired && !c.Busy && !c.pending {
		problem = p.provide(ctx, c)
		acted = acted || problem == nil
	}
	p.note(ctx, c, problem)
	return acted, errors.Join(failed...)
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
	case standby.Retire:
		reason := volumedir.StandbyEnded
		if c.MayBeLastCopy(r.Pair) {
			reason = volumedir.NodeLost // it does not expire
		}
		if err := p.retire(ctx, r.Pair, reason); err != nil {
			return err
		}
		return p.Standbys.Delete(ctx, r.ID)
	case standby.Forget:
		return p.Standbys.Delete(ctx, r.ID)
	case standby.KeepCopy:
		return p.retire(ctx, r.Pair, volumedir.NodeLost)
	case standby.Promote:
		return p.submitPromotion(ctx, c, r)
	case standby.SetAside:
		return p.setAside(ctx, r)
	}
	return nil
}

func (p *pairs) retire(ctx context.Context, pair standby.Pair, reason volumedir.Reason) error {
	j := job.Job{Kind: job.RetireStandby, Standby: standby.Assignment{Pair: pair}, Origin: volumedir.Origin{Reason: reason}}
	_, err := p.Jobs.Run(ctx, pair.Standby, j, nil)
	return err
}

// setAside keeps the last state of a former primary in its trash. Its pods stay fenced until then.
func (p *pairs) setAside(ctx context.Context, r standby.Record) error {
	err := p.SetAsideOne(ctx, r.Primary, r.Directory, func(message string) {
		log.G(ctx).WithField("node", r.Primary).WithField("reason", message).Warn("kept data of returned node")
		p.event(ctx, r.Claim, true, "VolumeDataKept", "node "+r.Primary+" has returned: "+message)
	})
	if err != nil {
		return err
	}
	return p.Standbys.Set(ctx, r, standby.Ended, p.epoch.ID)
}

// provide converts the volume of a claim or begins its pair, or returns the problem that prevents this.
func (p *pairs) provide(ctx context.Context, c *pairedClaim) error {
	c.Unconverted = p.failedConversion(c)
	if _, err := c.Place(""); err == nil {
		p.measure(ctx, c)
	}
	server, err := c.Place(p.claims[c.Claim].avoids)
	if err != nil {
		server, err = c.Place("")
	}
	if err == nil {
		err = p.begin(ctx, c, server)
	}
	if err != nil {
		return c.Missing(err)
	}
	return nil
}

// failedConversion returns the value of View.Unconverted. One that has stopped the pods waits for a new
// annotation or a new leader.
func (p *pairs) failedConversion(c *pairedClaim) string {
	op := c.transfer
	if op.Kind != operation.Convert || op.Finished.Before(p.claims[c.Claim].since) {
		return ""
	}
	if op.Transfer.Failed == operation.StepInspect && c.mayRetry() {
		return ""
	}
	return op.Error
}

// measure sets the size of the volume, as far as its node finds it out in a few seconds.
func (p *pairs) measure(ctx context.Context, c *pairedClaim) {
	known := p.claims[c.Claim]
	if time.Since(known.measured) > sizeAge && c.Machines[c.Node].Responds() {
		r, _ := p.Jobs.Run(ctx, c.Node, job.Job{Kind: job.Date, IDs: []string{c.Directory}}, nil) // the standby also checks its room
		known.bytes = r.Trees[c.Directory].Bytes
		known.measured = time.Now()
	}
	c.Bytes = known.bytes
}

// begin prepares the standby before the record exists. So a standby that lacks a pair has lost it, and no
// pair is ever opened again.
func (p *pairs) begin(ctx context.Context, c *pairedClaim, server string) error {
	subvolume := c.Machines[c.Node].Volumes[c.Directory]
	if subvolume == "" {
		return p.submitConversion(ctx, c)
	}
	pair := standby.Pair{ID: volumedir.NewID(), Claim: c.Claim, Directory: c.Directory, Subvolume: job.Reason(subvolume), Primary: c.Node, Standby: server}
	j := job.Job{Kind: job.CreateStandby, Standby: standby.Assignment{Pair: pair}, Origin: volumedir.Origin{Shape: c.volume.Shape()}}
	if _, err := p.Jobs.Run(ctx, server, j, nil); err != nil {
		return fmt.Errorf("prepare server %s: %w", server, err)
	}
	if err := p.Standbys.Create(ctx, pair, p.epoch.ID); err != nil {
		return err
	}
	chosen := c.Machines[server]
	chosen.Room -= c.Bytes // for the other claims of this pass
	c.Machines[server] = chosen
	log.G(ctx).WithField("name", c.Claim).WithField("node", server).Info("chose standby of volume")
	p.event(ctx, c.Claim, false, "StandbyChosen", "server "+server+" gets a standby copy of the volume on node "+c.Node)
	return nil
}

func (p *pairs) submitConversion(ctx context.Context, c *pairedClaim) error {
	t, err := p.TransferOf(ctx, c.volume)
	if err != nil {
		return err
	}
	t.Target = t.Source
	return p.Operations.SubmitAfter(ctx, operation.NewTransfer(operation.Convert, t), c.transfer)
}
