package leader

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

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
	if err != nil && p.makeRoom(ctx, c, "") {
		return nil // the next pass sees the room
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
	// The other claims of this pass must leave room for its data and its pods.
	c.Records = append(c.Records, standby.Record{Pair: pair, Stamp: standby.Stamp{State: standby.Free}, Created: time.Now()})
	chosen := c.Machines[server]
	chosen.Room -= c.Bytes
	c.Machines[server] = chosen
	log.G(ctx).WithField("name", c.Claim).WithField("node", server).Info("chose standby of volume")
	p.event(ctx, c.Claim, false, "StandbyChosen", "server "+server+" gets a standby copy of the volume on node "+c.Node)
	return nil
}

func (p *pairs) submitConversion(ctx context.Context, c *pairedClaim) error {
	t, err := planning.For(p.Cluster).TransferOf(ctx, c.volume)
	if err != nil {
		return err
	}
	t.Target = t.Source
	return p.Operations.SubmitAfter(ctx, operation.NewTransfer(operation.Convert, t), c.transfer)
}
