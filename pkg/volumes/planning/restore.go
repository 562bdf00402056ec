package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// RestoreRequest describes a restore. Claims are namespace/name.
type RestoreRequest struct {
	Claim    string
	Snapshot string    // "" for the newest backup
	Before   time.Time // of the newest backup, or zero
	Node     string    // "" for the node of the volume, or any if that is gone
	Dir      string    // a node path or volumedir.DefaultDir, or "" for that of the volume
	To       string    // a claim that gets the data instead, or ""
	Replace  bool      // To may have a volume, whose data goes to the trash
	Prefer   copies.Preference
	Questions
}

// UndeleteRequest describes an undelete. Claims are namespace/name.
type UndeleteRequest struct {
	Claim  string
	ID     string // of the entry, or "" for the last one of the claim
	To     string // a claim without a volume that gets the data instead, or ""
	Prefer copies.Preference
	Questions
}

// Restore replaces the data of a claim with a backup. It creates the claim if that does not exist.
func (c Planner) Restore(ctx context.Context, r RestoreRequest, show progress.Func) Result {
	rule := copies.Rule{Wants: copies.Backup, Snapshot: r.Snapshot, Before: r.Before, Prefer: r.Prefer}
	return c.recoverClaim(ctx, claimRequest{claim: r.Claim, to: r.To, replace: r.Replace, node: r.Node, dir: r.Dir, rule: rule, Questions: r.Questions}, show)
}

// Undelete makes an entry of the trash the volume of its claim, on the node that has it. The current
// data of the claim goes to the trash. Undelete creates the claim if that does not exist.
func (c Planner) Undelete(ctx context.Context, r UndeleteRequest, show progress.Func) Result {
	rule := copies.Rule{Wants: copies.Trash, Entry: r.ID, Prefer: r.Prefer}
	return c.recoverClaim(ctx, claimRequest{claim: r.Claim, to: r.To, rule: rule, Questions: r.Questions}, show)
}

// claimRequest is what a restore and an undelete have in common.
type claimRequest struct {
	claim, to, node, dir string
	replace              bool
	rule                 copies.Rule
	Questions
}

// receiver returns the claim that gets the data.
func (r claimRequest) receiver() string { return cmp.Or(r.to, r.claim) }

func (c Planner) recoverClaim(ctx context.Context, r claimRequest, show progress.Func) Result {
	if err := c.giveWayToRescue(ctx); err != nil {
		return Result{Claim: r.claim, Err: err}
	}
	plans, err := r.decide(r.rule.Prefer, c.patiently(ctx, r.Waiting, func(prefer copies.Preference) ([]Plan, error) {
		found, err := c.FindCopies(ctx, volumes.Search{Afresh: true})
		if err != nil {
			return nil, err
		}
		plans := []Plan{c.planClaim(ctx, found, r, prefer)}
		spares := func(claim string) bool { return claim == r.claim || claim == r.to }
		if err := c.arrange(ctx, found, plans, layout{named: r.node, spares: spares}); err != nil {
			return nil, err
		}
		return plans, c.markReplicas(ctx, found, plans, r.Questions)
	}))
	if err == nil {
		err = r.confirm(plans)
	}
	if err != nil {
		return Result{Claim: r.claim, Err: err}
	}
	return c.performOne(ctx, plans[0], show)
}

// planClaim returns the plan of a request. Prefer is that of its rule, or the answer of the user.
func (c Planner) planClaim(ctx context.Context, found volumes.Found, r claimRequest, prefer copies.Preference) Plan {
	if op := found.Operations[operation.TransferName(r.receiver())]; r.continues(op) {
		return resume(op)
	}
	p := Plan{Claim: r.receiver(), Node: r.node}
	p.setChoice(c.chooseFor(ctx, found, r, prefer))
	if p.Err != nil && p.Claim != r.claim {
		p.Err = fmt.Errorf("from %s: %w", r.claim, p.Err)
	}
	if p.Err != nil || p.Taken.State == copies.InUse {
		return p
	}
	t, err := c.transferInto(ctx, found, r, p.Taken)
	if err == nil && (p.Taken.Kind == copies.Backup || r.node != "") {
		t.Target, err = c.place(ctx, r.node, t.Shape.Node, found.Volumes())
	}
	if err != nil {
		p.Err = err
		return p
	}
	if v, exists := found.VolumeOf(r.receiver()); exists && !p.ForCopy && !p.Taken.IsOf(v.Identity()) {
		t.AddNote("the data is of another volume that a claim with this name has had")
	}
	p.take(t)
	if r.dir != "" {
		p.chooseDir(r.dir)
	}
	return p
}

// chooseDir sends a backup to a node path or the default directory. Other copies stay on their disk.
func (p *Plan) chooseDir(dir string) {
	wanted := p.transfer
	wanted.TargetDir = dir
	switch {
	case volumedir.IsStaticName(wanted.Directory):
		p.Err = errStaticDir
	case p.Taken.Kind == copies.Backup:
		p.transfer = wanted
	case wanted.To() != p.transfer.To():
		p.transfer.AddNote("the data stays in the directory that has it: kelp volume move " + p.Claim + " --dir " + printable.ShellWord(dir))
	}
}

// continues reports whether an operation is that of the same request. Its entry has left the trash, so the
// request would now choose another copy.
func (r claimRequest) continues(op operation.Operation) bool {
	if !op.Active() || op.Kind != operation.Undelete {
		return false
	}
	if r.rule.Wants == copies.Trash {
		return r.rule.Entry == "" || r.rule.Entry == op.Transfer.Entry
	}
	byDefault := op.Transfer.Lost && r.rule.Prefer == "" && r.rule.Snapshot == ""
	return r.rule.Prefer == copies.PreferNewest || byDefault
}

// chooseFor applies the rule of a request to the claim as it is now.
func (c Planner) chooseFor(ctx context.Context, found volumes.Found, r claimRequest, prefer copies.Preference) (copies.Choice, error) {
	all := found.Of(r.claim)
	rule := r.rule
	if rule.Entry != "" {
		all = slices.Concat(all, found.Of("")) // a damaged description has no claim
	}
	var err error
	if rule.Wants == copies.Backup && rule.Snapshot == "" {
		rule.Of, err = copies.Meant(all, identityOf(found, r.claim), rule.Before)
	}
	if err != nil {
		return copies.Choice{}, err
	}
	if r.receiver() != r.claim {
		return chooseForCopy(found, r.claim, all, rule)
	}
	if v, exists := found.VolumeOf(r.claim); exists {
		lost, err := c.GoneOrLost(ctx, v.Node())
		if err != nil {
			return copies.Choice{}, err
		}
		rule.Into = v.PV.Name
		if lost {
			rule.Without = v.Node()
		}
		newestByDefault := lost && rule.Prefer == "" && rule.Wants == copies.Backup
		namesNothing := rule.Snapshot == "" && rule.Before.IsZero() && rule.Wants == copies.Backup
		if namesNothing && (newestByDefault || rule.Prefer == copies.PreferNewest) {
			own := copies.Rule{Of: v.Identity(), Into: rule.Into, Without: rule.Without}
			choice, err := found.ChooseAmong(r.claim, all, own)
			if err == nil || !newestByDefault || errors.Is(err, copies.ErrAwaitsNode) {
				return choice, err
			}
		}
	}
	rule.Prefer = prefer
	return found.ChooseAmong(r.claim, all, rule)
}

// identityOf returns zero for a claim without a volume.
func identityOf(f volumes.Found, claim string) copies.Identity {
	if v, exists := f.VolumeOf(claim); exists {
		return v.Identity()
	}
	return copies.Identity{}
}

// chooseForCopy is chooseFor if another claim gets the data. The original stays, so there is nothing to ask.
func chooseForCopy(f volumes.Found, claim string, all []copies.Copy, rule copies.Rule) (copies.Choice, error) {
	all = slices.DeleteFunc(slices.Clone(all), func(c copies.Copy) bool { return c.Kind == copies.Directory && c.State != copies.Released })
	all = slices.DeleteFunc(all, func(c copies.Copy) bool { return c.Kind == copies.Standby && c.Entry.ID != rule.Entry }) // the original would lose it
	choice, err := f.ChooseAmong(claim, all, rule)
	_, hasVolume := f.VolumeOf(claim)
	if hasVolume && rule.Wants == copies.Backup && !slices.ContainsFunc(all, func(c copies.Copy) bool { return c.Kind == copies.Backup }) {
		err = fmt.Errorf("it has no backup: make one with kelp volume backup %s", claim)
	}
	choice.PassedOver = slices.DeleteFunc(choice.PassedOver, func(c copies.Copy) bool { return hasVolume && c.Entry.IsSuperseded() })
	choice.Newer = nil
	choice.Released = nil
	choice.ForCopy = true
	return choice, err
}
