package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// Promoter promotes the standby copies of dead nodes. Only the leader may use it.
type Promoter struct {
	Config    config.Config
	Documents *state.Store
	Failover  Failover
}

// Promote begins the failover of each volume on a dead node that is armed, and reports whether one has begun.
func (o Promoter) Promote(ctx context.Context, dead failover.DeadNode) (bool, error) {
	records, err := standby.Store{Documents: o.Documents}.List(ctx)
	records = slices.DeleteFunc(records, func(r standby.Record) bool { return r.Primary != dead.Name })
	if len(records) == 0 {
		return false, err
	}
	cluster, err := volumes.Connect(o.Documents, pki.KubeconfigOf(o.Config.Paths(), pki.Kelp))
	if err != nil {
		return false, err
	}
	epoch, err := fencing.Current(o.Config.Paths())
	if err != nil {
		return false, err
	}
	return newPairs(&controller{Cluster: cluster, epoch: epoch}, o.Failover).promoteAll(ctx, dead, records)
}

func (p *pairs) promoteAll(ctx context.Context, dead failover.DeadNode, records []standby.Record) (begun bool, _ error) {
	names := sets.New[string]()
	for _, r := range records {
		begun = begun || r.State == standby.Promoted
		names.Insert(r.Claim) // the pods of promoted ones need their room, too
	}
	if !slices.ContainsFunc(records, func(r standby.Record) bool { return r.State.Live() }) {
		return begun, nil
	}
	seen, err := p.observe(ctx, sets.List(names), records, dead)
	if err != nil {
		return begun, err
	}
	failed := []error{seen.unread}
	for _, c := range seen.claims {
		promoted, err := p.promote(ctx, c, c.Serving(), dead)
		begun = begun || promoted
		if err != nil {
			failed = append(failed, fmt.Errorf("promote standby copy of %s: %w", c.Claim, err))
		}
	}
	return begun, errors.Join(failed...)
}

func (p *pairs) promote(ctx context.Context, c *pairedClaim, r standby.Record, dead failover.DeadNode) (bool, error) {
	if c.Mode != standby.Auto || c.Node != dead.Name || !r.State.Live() {
		return false, nil
	}
	switch err := c.CheckFailover(); {
	case errors.Is(err, standby.ErrRebooting):
		return false, nil
	case errors.Is(err, standby.ErrNotNow):
		return false, err
	case err != nil:
		p.explainRefusal(ctx, c, err)
		return false, nil
	}
	if err := dead.Confirm(ctx); err != nil {
		return false, err
	}
	return p.takeOver(ctx, c, r)
}

// takeOver begins a failover that CheckFailover has just allowed, and reports whether the record is promoted.
func (p *pairs) takeOver(ctx context.Context, c *pairedClaim, r standby.Record) (bool, error) {
	if free, err := p.endTransfer(ctx, c, r); !free {
		return false, err
	}
	if err := p.Standbys.Set(ctx, r, standby.Promoted, p.epoch.ID); err != nil {
		return false, err
	}
	log.G(ctx).WithField("name", c.Claim).WithField("node", r.Standby).Warn("promoting standby copy of dead node or disk")
	return true, p.submitPromotion(ctx, c, r)
}

// endTransfer ends the transfer of a claim without the primary of a pair, and reports whether none is left.
// One that stays is already giving the volume to another node.
func (p *pairs) endTransfer(ctx context.Context, c *pairedClaim, r standby.Record) (free bool, _ error) {
	op, err := p.GiveWay(ctx, c.Claim, r.Primary)
	if err != nil {
		return false, err
	}
	wasSeenEnded := op.ID == c.transfer.ID && !c.transfer.Active()
	if op.Transfer != nil && !op.Active() && op.Error == "" && !wasSeenEnded {
		return false, standby.ErrChanged // it has succeeded, so the view of the claim is outdated
	}
	c.transfer = op
	return !op.Active(), nil
}

func (p *pairs) explainRefusal(ctx context.Context, c *pairedClaim, reason error) {
	claim := c.volume.Claim
	kubeclient.Record(ctx, p.Kube, kubeclient.Event{
		Object:  corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID},
		Warning: true, Once: true, Component: "volumes", Reason: "StandbyNotPromoted",
		Message: fmt.Sprintf("the claim waits for node %s: %v; if the machine is off and does not return soon: kelp node lost %[1]s", c.Node, reason),
	})
}

// submitPromotion submits the undelete of a promoted copy. The standby waits for the end of the lease in its
// first step, and only then are the old pods deleted.
func (p *pairs) submitPromotion(ctx context.Context, c *pairedClaim, r standby.Record) error {
	if free, err := p.endTransfer(ctx, c, r); !free {
		return err
	}
	t, err := planning.For(p.Cluster).TransferOf(ctx, c.volume)
	if err != nil {
		return err
	}
	t.Target = r.Standby
	t.Entry = r.ID
	t.Lost = true
	t.Standby = true
	t.Failover = true
	received, found := c.ReplicaOf(r.Pair)
	t.DataTime = received.Current
	if !found && c.transfer.Transfer != nil { // an earlier attempt has moved the copy to the trash
		t.DataTime = c.transfer.Transfer.DataTime
	}
	return p.Operations.SubmitAfter(ctx, operation.NewTransfer(operation.Undelete, t), c.transfer)
}

// confirmPromotion fails a failover whose primary has got its volume back. It changes the version of the
// record, so that a pass which has not seen this transfer cannot give it back afterwards.
func (m *mover) confirmPromotion(ctx context.Context) error {
	if !m.Failover {
		return nil
	}
	all, err := m.c.Standbys.List(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(r standby.Record) bool { return r.ID == m.Entry && r.State == standby.Promoted })
	if i < 0 {
		return job.Failf("node %s has returned, and keeps the volume", m.Source)
	}
	return m.c.Standbys.Set(ctx, all[i], standby.Promoted, m.c.epoch.ID)
}
