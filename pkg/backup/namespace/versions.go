package namespace

import (
	"context"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/backup/versions"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// The flags that take the data back to the time of the snapshot: of missing volumes, and of all.
const (
	preferBackupFlag = "--prefer backup"
	rollBackFlag     = "--roll-back-volumes"
)

// After returns the request with the answer of a person to a refusal.
func (r Request) After(refusal *versions.Error, takeBack bool) Request {
	if !takeBack {
		r.KeepNewerData = true
		return r
	}
	r.Prefer = copies.PreferBackup
	r.RollBack = r.RollBack || refusal.BackFlag == rollBackFlag
	return r
}

// laterStates returns the namespace as it is now and as later snapshots have it, the newest first. It ends when it has
// seen a workload on each claim, because only the last images count.
func (r *run) laterStates(ctx context.Context) ([][]objects.Object, error) {
	open := slices.DeleteFunc(slices.Clone(r.app.claims), func(claim *item) bool { return len(r.app.usersOf(claim.Name)) == 0 })
	if r.KeepNewerData || len(open) == 0 {
		return nil, nil
	}
	var later [][]objects.Object
	add := func(list []objects.Object) (more bool) {
		later = append(later, list)
		then := appOf(r.Namespace, list)
		open = slices.DeleteFunc(open, func(claim *item) bool {
			same := then.byRef[claim.Ref]
			return same != nil && same.volumeName() == claim.volumeName() && len(then.usersOf(claim.Name)) >= len(r.app.usersOf(claim.Name))
		})
		return len(open) > 0
	}
	live, err := r.liveWorkloads(ctx)
	if err != nil {
		return nil, err
	}
	if add(live) {
		isLater := func(s Source) bool { return compareAges(s, r.state.Source) < 0 }
		r.History.each(ctx, isLater, func(s State) bool { return add(s.Objects) })
	}
	return later, ctx.Err()
}

// downgrades compares the restored workloads with later states. They start on the claim that has their claim's name now.
func (r *run) downgrades(later [][]objects.Object, staysNewer func(versions.Claim) bool) []versions.Downgrade {
	if len(later) == 0 {
		return nil
	}
	kept := slices.DeleteFunc(slices.Clone(later[0]), func(live objects.Object) bool {
		hasVolume := live.Resource == claims && field[string](live.Object, "spec", "volumeName") != ""
		return !hasVolume || live.GetDeletionTimestamp() != nil || r.byRef[live.Ref] == nil
	})
	return versions.Compare(withMissing(kept, r.state.Objects), later, staysNewer)
}

// checkVersions returns a *versions.Error if the plan creates a workload with older images than those that have written
// to the data which it gets.
func (r *run) checkVersions(ctx context.Context, later [][]objects.Object) error {
	found := r.downgrades(later, func(c versions.Claim) bool { return r.staysNewer(r.claim(c.Name)) })
	found = slices.DeleteFunc(found, func(d versions.Downgrade) bool {
		return !slices.ContainsFunc(r.items, func(it *item) bool { return it.outcome == "" && it.Entry() == d.Workload })
	})
	if len(found) == 0 {
		return nil
	}
	backedUp, err := r.backedUp(ctx)
	if err != nil {
		return err
	}
	refusal := &versions.Error{Downgrades: found, BackFlag: preferBackupFlag}
	for _, d := range found {
		for _, name := range d.Claims {
			claim := r.claim(name)
			if !backedUp[name] {
				refusal.WithoutBackup = append(refusal.WithoutBackup, r.Namespace+"/"+name)
			}
			if !claim.isRefilled() {
				refusal.BackFlag = rollBackFlag
			}
		}
	}
	hasPreferred := refusal.BackFlag == preferBackupFlag && r.Prefer == copies.PreferBackup
	if r.RollBack || hasPreferred { // the flag was not enough
		refusal.BackFlag = ""
	}
	return refusal
}

func (r *run) claim(name string) *item {
	return r.byRef[objects.Ref{Resource: claims, Namespace: r.Namespace, Name: name}]
}

func (it *item) isRefilled() bool { return it.volume != nil && it.volume.action == refill }

// staysNewer reports whether a claim has data from after the snapshot when the restore has ended.
func (r *run) staysNewer(claim *item) bool {
	switch {
	case claim.rollsBack:
		return false
	case claim.volume != nil && claim.volume.action == startEmpty:
		return false
	case !claim.isRefilled():
		return true
	}
	taken := claim.volume.plan.Taken
	isOfSnapshot := r.state.Set != "" && taken.IsIn(r.state.Set)
	isOlderBackup := isOfSnapshot || taken.Time.Before(r.state.Created)
	return taken.Kind != copies.Backup || !isOlderBackup
}

// backedUp returns the names of the claims that have a usable backup in the snapshot.
func (r *run) backedUp(ctx context.Context) (map[string]bool, error) {
	names := map[string]bool{}
	if r.state.Set == "" {
		return names, nil
	}
	found, err := r.Volumes.FindCopies(ctx, volumes.Search{Afresh: true})
	if err != nil {
		return nil, fmt.Errorf("find backups of volumes: %w", err)
	}
	for _, claim := range r.app.claims {
		names[claim.Name] = slices.ContainsFunc(found.Of(r.Namespace+"/"+claim.Name), func(c copies.Copy) bool {
			return c.Kind == copies.Backup && c.State == copies.Usable && c.IsIn(r.state.Set)
		})
	}
	return names, nil
}
