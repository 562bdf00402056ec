package planning

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// ErrNoData reports a deleted volume that kelp cannot bring back.
var ErrNoData = errors.New("its volume was deleted")

// DeletedVolume is a volume that a snapshot has bound to a claim, and that no longer exists.
type DeletedVolume struct {
	Claim, Name string
	// PV is nil if the claim has got the volume after the snapshot was saved.
	PV *corev1.PersistentVolume
}

// RefillRequest describes the volumes of a namespace that is restored.
type RefillRequest struct {
	Namespace string
	Volumes   []DeletedVolume
	// Workloads are the objects of the snapshot that are pods or create them.
	Workloads []runtime.Object
	// Snapshot is the name of the set whose backups are taken by default, or "".
	Snapshot string
	Prefer   copies.Preference
	Questions
}

// Refills is how deleted volumes get their data back, under their former names.
type Refills struct {
	// Plans has one for each volume of the request.
	Plans []Plan
	// Unclaimed has the newest copy of each other claim of the namespace that no longer exists.
	Unclaimed []copies.Copy
	// Unused has the copies that can have writes which the existing volumes of the namespace lack.
	Unused []copies.Copy
}

// PlanRefills finds the data for deleted volumes.
func (c Planner) PlanRefills(ctx context.Context, r RefillRequest) (Refills, error) {
	search := volumes.Search{Afresh: true, Homes: map[string][]string{}}
	for _, v := range r.Volumes {
		if v.PV != nil {
			search.Homes[v.Claim] = volumedir.ShapeOf(v.PV).Nodes()
		}
	}
	var found volumes.Found
	inNamespace := func(claim string) bool { return strings.HasPrefix(claim, r.Namespace+"/") }
	plans, err := r.decide(r.Prefer, c.patiently(ctx, r.Waiting, func(prefer copies.Preference) (plans []Plan, err error) {
		found, err = c.FindCopies(ctx, search)
		if err != nil {
			return nil, err
		}
		for _, v := range r.Volumes {
			plans = append(plans, c.planRefill(ctx, found, v, copies.Rule{Snapshot: r.Snapshot, Prefer: prefer}))
		}
		err = c.arrange(ctx, found, plans, layout{spares: inNamespace, saved: r.Workloads})
		for i := range plans {
			plans[i].keepUnseenDirectory()
		}
		return plans, err
	}))
	if err != nil {
		return Refills{}, err
	}
	return Refills{Plans: plans, Unclaimed: unclaimed(found, inNamespace), Unused: volumelist.Unused(found, inNamespace)}, r.confirm(plans)
}

// planRefill takes the backup in the snapshot, or else the newest copy. Data of another volume whose claim
// had the same name does not count.
func (c Planner) planRefill(ctx context.Context, found volumes.Found, v DeletedVolume, rule copies.Rule) Plan {
	if op := found.Operations[operation.TransferName(v.Claim)]; op.Active() && op.Transfer.Volume == v.Name {
		return resume(op)
	}
	p := Plan{Claim: v.Claim}
	if v.PV != nil && !volumes.IsLocal(v.PV) {
		p.Err = fmt.Errorf("%w, and kelp has no copies of its kind", ErrNoData)
		return p
	}
	namespace, name, _ := strings.Cut(v.Claim, "/")
	t := operation.Transfer{Claim: v.Claim, Volume: v.Name, Directory: volumedir.Name(v.Name, namespace, name), Saved: v.PV}
	if v.PV != nil {
		t.Directory = volumes.Volume{PV: v.PV}.Directory()
		t.Shape = volumedir.ShapeOf(v.PV)
	}
	rule.Of = copies.IdentityOf(v.Name, t.Shape)
	rule.Into = v.Name
	rule.KeepsOn = t.Shape.Node
	rule.OrNewest = true
	if rule.Snapshot != "" {
		rule.Wants = copies.Backup
	}
	choice, err := found.Choose(v.Claim, rule)
	if err != nil && !errors.Is(err, copies.ErrAwaitsNode) {
		err = fmt.Errorf("%w: %w", ErrNoData, err)
	}
	p.setChoice(choice, err)
	if err != nil {
		p.Unasked = choice.Unasked
		return p
	}
	if v.PV == nil {
		t.Shape = shapeFor(found, choice.Taken)
	}
	if choice.Taken.Kind == copies.Backup {
		t.Target, p.Err = c.place(ctx, "", t.Shape.Node, found.Volumes())
	}
	p.take(t)
	return p
}

// keepUnseenDirectory keeps a directory on the target that the choice has not seen, as on a disk that is
// mounted late.
func (p *Plan) keepUnseenDirectory() {
	p.transfer.IfMissing = !slices.ContainsFunc(p.PassedOver, func(other copies.Copy) bool {
		return other.Kind == copies.Directory && other.Volume == p.transfer.Volume && other.Node == p.transfer.Target &&
			other.NodePath() == p.transfer.To().NodePath
	})
}

// unclaimed returns the newest copy on a node of each wanted claim that has no volume.
func unclaimed(f volumes.Found, wanted func(claim string) bool) (list []copies.Copy) {
	for _, claim := range slices.Sorted(maps.Keys(f.ByClaim)) {
		if _, exists := f.VolumeOf(claim); exists || !wanted(claim) {
			continue
		}
		if newest := f.Of(claim)[0]; newest.Kind != copies.Backup {
			list = append(list, newest)
		}
	}
	return list
}

// Notes returns what the user must know before a plan runs.
func (p Plan) Notes() []string {
	notes := slices.Clone(p.transfer.PassedOver)
	for _, m := range p.Moves {
		notes = append(notes, m.String())
	}
	if p.transfer.Note != "" {
		notes = append(notes, p.transfer.Note)
	}
	return notes
}

// Refill runs the plans of PlanRefills, and returns a result for each. Their claims must exist, and name
// the volumes. It has their new UIDs by claim.
func (c Planner) Refill(ctx context.Context, plans []Plan, claims map[string]types.UID, show progress.Func) []Result {
	plans = slices.Clone(plans)
	for i, p := range plans {
		if saved := p.transfer.Saved; saved != nil && !p.Resumes() {
			saved = saved.DeepCopy()
			saved.Spec.ClaimRef.UID = claims[p.Claim]
			saved.Spec.ClaimRef.ResourceVersion = ""
			plans[i].transfer.Saved = saved
		}
	}
	return c.performAll(ctx, plans, show)
}
