package leader

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/internal/prefetch"
	"github.com/kelp-project/kelp/pkg/volumes/internal/scheduling"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// surveyTimeout is how long a machine may take to describe its pairs.
const surveyTimeout = 8 * time.Second

// observation is the state of some claims and their machines.
type observation struct {
	claims   []*pairedClaim
	machines map[string]standby.Machine
	unread   error // of the claims that are left out
	// verdicts are the stored ones, by claim.
	verdicts   map[string]standby.Verdict
	imageNeeds []prefetch.Need
}

// pairedClaim is a claim that has a pair or asks for one. It may no longer exist.
type pairedClaim struct {
	standby.View
	volume   volumes.Volume // zero unless the view has a node
	transfer operation.Operation
	verdict  standby.Verdict
	used     bool // a pod or a template mounts it
	pending  bool // it has no volume yet, or is being deleted
}

// observe reads the claims after their records, and asks their machines. Dead is zero, or the node of these
// claims, which is not asked.
func (p *pairs) observe(ctx context.Context, claims []string, records []standby.Record, dead failover.DeadNode) (seen observation, err error) {
	seen.verdicts, err = p.Standbys.Verdicts(ctx)
	if err != nil {
		return seen, err
	}
	involved := sets.New[string]()
	for _, name := range claims {
		c, err := p.readClaim(ctx, name)
		if err != nil {
			seen.unread = errors.Join(seen.unread, fmt.Errorf("claim %s: %w", name, err))
			continue
		}
		involved.Insert(c.Node)
		for _, r := range records {
			if r.Claim == name {
				c.Records = append(c.Records, r)
				involved.Insert(r.Primary, r.Standby)
			}
		}
		seen.claims = append(seen.claims, c)
	}
	seen.machines, err = p.askMachines(ctx, involved.Delete(""), dead.Name)
	if err != nil || len(seen.claims) == 0 {
		return seen, err
	}
	objects, err := p.readObjects(ctx)
	if err != nil {
		return seen, err
	}
	for _, c := range seen.claims {
		c.Now = time.Now()
		c.Machines = seen.machines
		c.Died = dead.Heartbeat
		c.verdict = seen.verdicts[c.Claim]
		c.findUsers(objects)
		seen.imageNeeds = append(seen.imageNeeds, c.imageNeeds(objects)...)
	}
	if dead.Name == "" {
		p.observeQuorum(ctx, seen.claims, objects.Nodes)
	}
	seen.fitPods(ctx, objects)
	return seen, nil
}

func (p *pairs) readObjects(ctx context.Context) (*scheduling.Cluster, error) {
	if p.objects != nil {
		return p.objects.Read(ctx)
	}
	return scheduling.Read(ctx, p.Kube)
}

// readClaim reads the transfer of a claim before its volume, which the transfer changes.
func (p *pairs) readClaim(ctx context.Context, name string) (*pairedClaim, error) {
	op, err := p.Operations.Get(ctx, operation.TransferName(name))
	if err != nil {
		return nil, err
	}
	c := &pairedClaim{transfer: op, View: standby.View{Claim: name, Epoch: p.epoch.ID, Busy: op.Active(), FailoverDisabled: !p.failover.Enabled()}}
	switch {
	case op.Transfer == nil:
	case op.Active():
		c.Swapped = op.Swapped()
		c.Rescuing = op.Transfer.Lost
	case op.Error == "":
		c.Replaced = op.Transfer.Stopped
	}
	namespace, short, _ := strings.Cut(name, "/")
	claim, err := p.Kube.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, short, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return c, nil
	}
	if err != nil {
		return nil, err
	}
	c.Mode = standby.ModeOf(claim.Annotations)
	c.pending = claim.Spec.VolumeName == "" || claim.DeletionTimestamp != nil
	if claim.Spec.VolumeName == "" {
		return c, nil
	}
	pv, err := p.Kube.CoreV1().PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		c.Busy = true // a transfer creates it again, or the copy is needed for a recovery
		return c, nil
	}
	if err != nil {
		return nil, err
	}
	v := volumes.Volume{PV: pv, Claim: claim}
	if !v.MayHaveStandby() || pv.Spec.ClaimRef.UID != claim.UID { // a user can name any volume in a claim
		return c, nil
	}
	c.volume = v
	c.Node = v.Node()
	c.Directory = v.Directory()
	c.NodePath = v.Shape().NodePath
	return c, nil
}
