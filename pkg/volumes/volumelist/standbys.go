package volumelist

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// StandbyStatus describes the standby copy of a claim.
type StandbyStatus struct {
	Mode standby.Mode `json:"mode"`
	Node string       `json:"node,omitempty"` // that has the copy
	// Armed is set if the claim would fail over now.
	Armed bool `json:"armed"`
	// Reason is why it does not, if the claim asks for that.
	Reason string `json:"reason,omitempty"`
	// TakesOver is when an armed copy does, unless its node is back from a reboot by then.
	TakesOver time.Time `json:"takesOver,omitzero"`
	// Next is the server that takes the place of Node once its copy is complete.
	Next string `json:"next,omitempty"`
	// Current is until when the copy has all writes, and Empty is set until the first one is complete.
	// Measure sets them if the node responds.
	Current time.Time `json:"current,omitzero"`
	Empty   bool      `json:"empty,omitempty"`
	// Problem is what the leader reports about it, or "".
	Problem string `json:"problem,omitempty"`

	id string
}

// pairings are the records of all pairs, and the leader's verdicts by claim.
type pairings struct {
	Records    []standby.Record
	Verdicts   map[string]standby.Verdict
	operations map[string]operation.Operation
	epoch      *fencing.Epoch // that of the Cluster
}

// ReadPairings reads what the cluster state says about standby copies.
func (c Lister) ReadPairings(ctx context.Context) (p pairings, err error) {
	p.epoch = c.ServerEpoch
	p.operations, err = c.Operations.List(ctx) // first, because they end records
	if err != nil {
		return p, err
	}
	p.Records, err = c.Standbys.List(ctx)
	if err != nil {
		return p, err
	}
	p.Verdicts, err = c.Standbys.Verdicts(ctx)
	return p, err
}

// StatusOf returns the state of the standby copy of a volume, or nil if its claim asks for none.
func (p pairings) StatusOf(v volumes.Volume) *StandbyStatus {
	serving, next := standby.PairsOf(p.Records, v.Node(), v.Directory())
	s := &StandbyStatus{Mode: standby.ModeOf(v.Claim.Annotations), Node: serving.Standby, Next: next.Standby, id: serving.ID}
	if s.Mode == standby.Auto {
		s.Armed, s.Reason = p.Verdicts[v.Name()].For(serving, time.Now())
	}
	if serving.IsParked() {
		s.TakesOver = serving.Parked.Add(standby.RebootPatience)
	}
	wasRestored := p.epoch != nil && serving.Epoch != p.epoch.ID
	if s.Armed && serving.State == standby.Armed && wasRestored { // the verdict is from the snapshot, too
		s.Armed = false
		s.Reason = "the cluster was just restored"
	}
	if s.Armed && swapsOn(p.operations[operation.TransferName(v.Name())], serving.Primary) {
		s.Armed = false
		s.Reason = "its data is being replaced"
	}
	return s
}

// swapsOn reports whether an operation may have replaced a directory on a node since the last verdict.
func swapsOn(op operation.Operation, node string) bool {
	t := op.Transfer
	return op.Active() && t != nil && t.Target == node && (t.Step == operation.StepSwap || op.Swapped())
}

// addStandbys completes the status of each of the volumes.
func (c Lister) addStandbys(ctx context.Context, list []Status, all []volumes.Volume) error {
	asks := func(v volumes.Volume) bool { return standby.ModeOf(v.Claim.Annotations) != "" }
	if !slices.ContainsFunc(all, asks) {
		return nil
	}
	pairs, err := c.ReadPairings(ctx)
	if err != nil {
		return err
	}
	problems, err := c.Standbys.Problems(ctx)
	if err != nil {
		return err
	}
	for i, v := range all {
		if !asks(v) {
			continue
		}
		list[i].Standby = pairs.StatusOf(v)
		list[i].Standby.Problem = problems[v.Name()]
	}
	return nil
}

// MeasureLags is the part of Measure that asks the standbys for the times of their copies.
func (c Lister) MeasureLags(ctx context.Context, list []Status) {
	byNode := map[string][]*StandbyStatus{}
	for _, s := range list {
		if s.Standby != nil && s.Standby.Node != "" {
			byNode[s.Standby.Node] = append(byNode[s.Standby.Node], s.Standby)
		}
	}
	var asking sync.WaitGroup
	for node, standbys := range byNode {
		asking.Go(func() {
			survey, err := c.SurveyStandbys(ctx, node)
			for _, s := range standbys {
				s.Current = survey.Replicas[s.id].Current
				s.Empty = err == nil && s.Current.IsZero()
				s.Armed = s.Armed && !s.Current.IsZero() // this answer is later than the verdict
			}
		})
	}
	asking.Wait()
}

// AutoClaims returns the claims on a node that ask for an automatic failover. The error names one that
// would not get it now.
func (c Lister) AutoClaims(ctx context.Context, node string) (claims []string, _ error) {
	list, err := c.List(ctx, config.Snapshots{})
	if err != nil {
		return nil, err
	}
	for _, s := range list {
		if s.Node != node || s.Standby == nil || s.Standby.Mode != standby.Auto {
			continue
		}
		if !s.Standby.Armed {
			return nil, fmt.Errorf("claim %s would not fail over: %s", s.Claim, cmp.Or(s.Standby.Reason, standby.ErrNotArmed.Error()))
		}
		claims = append(claims, s.Claim)
	}
	return claims, nil
}
