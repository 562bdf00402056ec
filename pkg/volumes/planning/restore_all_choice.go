package planning

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// application is the claims of a request, and their backups.
type application struct {
	RestoreAllRequest
	found   volumes.Found
	sets    []volumes.Set
	backups []copies.Copy // The newest is first.
}

func applicationOf(f volumes.Found, r RestoreAllRequest, sets []volumes.Set) application {
	app := application{RestoreAllRequest: r, found: f, sets: sets}
	for claim, list := range f.ByClaim {
		for _, c := range copies.MarkAway(list) {
			pv := f.Facts.Volumes[c.Volume]
			hasOtherClaim := pv != nil && copies.ClaimOf(pv) != claim
			if r.covers(claim) && c.Kind == copies.Backup && !hasOtherClaim {
				app.backups = append(app.backups, c)
			}
		}
	}
	tooNew := map[string]bool{} // by set
	for _, c := range app.backups {
		if !r.Before.IsZero() && c.Time.After(r.Before) {
			tooNew[c.Backup.Set] = true
		}
	}
	app.backups = slices.DeleteFunc(app.backups, func(c copies.Copy) bool { return tooNew[c.Backup.Set] })
	isOutOfReach := func(c copies.Copy) bool { return c.State == copies.Gone || c.State == copies.Unreachable }
	if reachable := slices.DeleteFunc(slices.Clone(app.backups), isOutOfReach); r.Snapshot == "" && len(reachable) > 0 {
		app.backups = reachable
	}
	slices.SortFunc(app.backups, func(a, b copies.Copy) int { return b.Backup.Descent().Sequence - a.Backup.Descent().Sequence })
	return app
}

// resume returns the plans that wait for the batch of an interrupted command with the same request, or nil.
func (a application) resume() (plans []Plan) {
	for _, op := range a.found.Operations {
		t := op.Transfer
		if !op.Active() || t == nil || t.Batch == nil || !a.covers(t.Claim) {
			continue
		}
		snapshot, _ := a.snapshot() // choose reports a wrong name
		takesNewest := a.Snapshot == "" && a.Before.IsZero()
		sameSnapshot := takesNewest || snapshot == t.Backup.Set
		sameNode := a.Node == "" || a.Node == t.Target
		sameRequest := sameSnapshot && sameNode && a.hasClaimsOf(*t.Batch, t.Backup.Set)
		for _, claim := range t.Batch.Claims {
			member := a.found.Operations[operation.TransferName(claim)]
			if sameRequest && t.Batch.Has(member) {
				plans = append(plans, resume(member))
			}
		}
		break
	}
	return plans
}

// hasClaimsOf reports whether the request is for the claims that a batch restores from a snapshot.
func (a application) hasClaimsOf(batch operation.Batch, snapshot string) bool {
	wanted := slices.Concat(a.Claims, a.claimsIn(snapshot))
	wantsMore := slices.ContainsFunc(wanted, func(claim string) bool { return !slices.Contains(batch.Claims, claim) })
	wantsLess := slices.ContainsFunc(batch.Claims, func(claim string) bool { return !a.covers(claim) })
	return !wantsMore && !wantsLess
}

// snapshot returns the full name of the requested snapshot.
func (a application) snapshot() (string, error) {
	if len(a.backups) == 0 && !a.Before.IsZero() {
		return "", hint.New("there is no backup from before "+a.Before.UTC().Format(time.RFC3339), "kelp volume list CLAIM shows the backups")
	}
	if len(a.backups) == 0 && a.Claims != nil {
		return "", hint.New("none of these claims has a backup", "kelp volume list shows the claims")
	}
	if len(a.backups) == 0 {
		return "", hint.New("no volume of the namespace has a backup", "kelp volume list shows the claims, and --namespace selects theirs")
	}
	if a.Snapshot == "" {
		return a.newestSet(), nil
	}
	named, err := copies.InSnapshot(a.backups, a.Snapshot)
	if err != nil {
		return "", err
	}
	return named[0].Backup.Set, nil
}

// newestSet passes over a set that a backup follows. The last backup of a deleted claim would otherwise keep
// it in front after the clock was set back. It also passes over a set without any consistent backup.
func (a application) newestSet() string {
	newest := map[string]volumes.Backup{} // by origin
	followed := map[string]bool{}
	for _, c := range a.backups {
		later, found := newest[c.Origin]
		if !found {
			newest[c.Origin] = c.Backup.Backup
		} else if c.Backup.Time.After(later.Time) {
			followed[c.Backup.Set] = true
		}
	}
	i := slices.IndexFunc(a.backups, func(c copies.Copy) bool { return !followed[c.Backup.Set] && c.State != copies.NotConsistent })
	return a.backups[max(i, 0)].Backup.Set
}

// choose returns the requested snapshot and its claims. For an incomplete one, it takes no other by itself.
func (a application) choose() (snapshot string, claims []string, err error) {
	snapshot, err = a.snapshot()
	if err != nil {
		return "", nil, err
	}
	const fewer = "to leave a claim as it is, name only the other claims: kelp volume restore CLAIM CLAIM... --snapshot NAME"
	if err := a.checkComplete(snapshot); err != nil {
		return "", nil, hint.New(fmt.Sprintf("snapshot %s is incomplete: %v", snapshot, err), a.withNewestComplete(fewer))
	}
	if doubtful := a.notConsistentIn(snapshot); len(doubtful) > 0 && a.Snapshot == "" {
		text := fmt.Sprintf("snapshot %s is not consistent for %s, so a restore takes it only by name", snapshot, strings.Join(doubtful, ", "))
		return "", nil, hint.New(text, a.withNewestComplete("to restore it although its files may not fit together: --snapshot "+snapshot))
	}
	claims = a.claimsIn(snapshot)
	for _, claim := range claims {
		if v, exists := a.found.VolumeOf(claim); exists && volumedir.IsStatic(v.PV) {
			return "", nil, hint.New("claim "+claim+" has a static volume, whose restore cannot be undone", fewer)
		}
	}
	if len(claims) == 0 {
		return "", nil, fmt.Errorf("all its claims in snapshot %s have the annotation %s", snapshot, volumes.ExcludeAnnotation)
	}
	return snapshot, claims, nil
}

// withNewestComplete puts the newest snapshot with consistent backups of all claims before other advice.
func (a application) withNewestComplete(advice string) string {
	for _, c := range a.backups {
		if a.checkComplete(c.Backup.Set) == nil && len(a.notConsistentIn(c.Backup.Set)) == 0 {
			return "--snapshot " + c.Backup.Set + " is the newest complete snapshot; " + advice
		}
	}
	return advice
}

// notConsistentIn returns the claims of claimsIn whose freeze has failed.
func (a application) notConsistentIn(snapshot string) (claims []string) {
	for _, c := range a.backups {
		if c.Backup.Set == snapshot && c.State == copies.NotConsistent && !a.leavesOut(c.Claim) {
			claims = append(claims, c.Claim)
		}
	}
	slices.Sort(claims)
	return slices.Compact(claims)
}

// claimsIn returns the claims that a restore of a snapshot fills, sorted. They include deleted ones.
func (a application) claimsIn(snapshot string) (claims []string) {
	for _, c := range a.backups {
		if c.Backup.Set == snapshot && !a.leavesOut(c.Claim) {
			claims = append(claims, c.Claim)
		}
	}
	slices.Sort(claims)
	return slices.Compact(claims)
}

func (a application) leavesOut(claim string) bool {
	v, exists := a.found.VolumeOf(claim)
	isExcluded := exists && !v.Wanted() && !slices.Contains(a.Claims, claim)
	return !a.covers(claim) || isExcluded
}

// checkComplete returns an error if a snapshot lacks a named claim, or a claim that the namespace has, or had at its time.
func (a application) checkComplete(snapshot string) error {
	needed := slices.Clone(a.Claims)
	for _, v := range a.found.Volumes() {
		needed = append(needed, v.Name())
	}
	if i := slices.IndexFunc(a.sets, func(s volumes.Set) bool { return s.Name == snapshot }); i >= 0 {
		if a.sets[i].Finished.IsZero() {
			return errors.New("its volumes are still being backed up")
		}
		for _, lack := range a.sets[i].Lacking {
			needed = append(needed, lack.Claim)
		}
	}
	present := a.claimsIn(snapshot)
	lacking := slices.DeleteFunc(needed, func(claim string) bool { return a.leavesOut(claim) || slices.Contains(present, claim) })
	if len(lacking) == 0 {
		return nil
	}
	slices.Sort(lacking)
	return fmt.Errorf("it lacks %s", strings.Join(slices.Compact(lacking), ", "))
}

// noteOthers names the claims of the namespace that a restore leaves as they are, or returns "".
func (a application) noteOthers(restored []string) string {
	var others []string
	for _, v := range a.found.Bound {
		if a.covers(v.Name()) && !v.Ephemeral() && !slices.Contains(restored, v.Name()) {
			others = append(others, v.Name())
		}
	}
	if len(others) == 0 {
		return ""
	}
	return "these claims are left out of backups, and keep their data: " + strings.Join(others, ", ")
}
