package copies

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Former is the volume of a deleted claim whose name has come back without that data.
type Former struct {
	// Copy has its newest data: an entry of the trash, a directory, or a backup.
	Copy
	// LastBackup has an empty Kind if the volume has no backup with data.
	LastBackup Copy
	// Awaited is set if the new claim gets no volume until a person has decided about this data.
	Awaited bool
	// Silent is why the node of the volume has not listed its trash, or nil.
	Silent error
	// NeedsOtherClaim is set if the new claim has a kind of volume that kelp cannot fill.
	NeedsOtherClaim bool

	// isRetained is set if a PersistentVolume still leads to the directory. bindsTo is the UID of the waiting claim,
	// if that PersistentVolume fits it.
	isRetained bool
	bindsTo    types.UID

	shape   volumedir.Shape
	created time.Time // of its origin, or zero
	// isShortLived is set if the volume started empty, and was deleted within a day.
	isShortLived bool
	// requested is the newest backup of the volume that a person has asked for, or has an empty Kind.
	requested Copy
}

// isTrial reports whether nothing shows that anybody cares about the data.
func (f Former) isTrial() bool { return f.isShortLived && f.requested.Kind == "" }

// Keeps reports whether a copy must stay for the former volume. That includes the backup without which the
// volume would count as a trial.
func (f Former) Keeps(c Copy) bool {
	return c.same(f.Copy) || c.same(f.LastBackup) || f.isShortLived && c.same(f.requested)
}

// Acceptance says that the former data of a claim may go.
type Acceptance struct {
	Claim  string `json:"claim"`
	Origin string `json:"origin"`
	// Until is the time of the newest data. A volume that is brought back and deleted again has later data.
	Until time.Time `json:"until"`
}

// Acceptance returns what ends the report of the volume, and its longer retention.
func (f Former) Acceptance() Acceptance {
	return Acceptance{Claim: f.Claim, Origin: f.Origin, Until: f.end()}
}

// FormerVolumes returns the former volumes about which a person must decide, by claim and the newest first. All is
// the result of List. The result includes claims that have come back and are deleted again at this moment.
func FormerVolumes(f Facts, all map[string][]Copy) map[string][]Former {
	found := map[string][]Former{}
	for name, deleted := range f.deletedVolumes(all) {
		if undecided, _ := f.sortOut(f.ClaimsByName[name], deleted); len(undecided) > 0 {
			found[name] = undecided
		}
	}
	return found
}

// sortOut divides the data that a claim lacks into the volumes about which a person must decide, and the volumes
// that the claim lets go when it starts. The claim can be nil.
func (f Facts) sortOut(claim *corev1.PersistentVolumeClaim, deleted []Former) (undecided, letGo []Former) {
	slices.SortFunc(deleted, compareFormers)
	mayWait := awaitsProvisioner(claim) && !isMeantToBeEmpty(claim, deleted)
	for _, former := range deleted {
		if former.isTrial() || !f.isLacking(claim, former, deleted) || f.isAccepted(former) {
			continue
		}
		if f.letsGo(claim, former, deleted) {
			letGo = append(letGo, former)
			continue
		}
		former.Awaited = mayWait
		former.Silent = f.Nodes[former.home()].Err
		former.NeedsOtherClaim = claim != nil && f.needsOtherClaim(claim)
		if pv := f.retainedVolume(former); pv != nil {
			former.isRetained = true
			if mayWait && fits(pv, claim) {
				former.bindsTo = claim.UID
			}
		}
		undecided = append(undecided, former)
	}
	return undecided, letGo
}

// compareFormers puts the newest volume first, and a directory that has left with its node last.
func compareFormers(a, b Former) int {
	switch {
	case a.State == Gone && b.State != Gone:
		return 1
	case a.State != Gone && b.State == Gone:
		return -1
	}
	return cmp.Or(b.end().Compare(a.end()), b.created.Compare(a.created), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Volume, b.Volume))
}

// isLacking reports whether a deleted volume precedes the data that its claim has now. Without a claim, another of
// the deleted volumes must show that the name has come back.
func (f Facts) isLacking(claim *corev1.PersistentVolumeClaim, former Former, deleted []Former) bool {
	switch {
	case !f.offersData(former):
		return false
	case claim == nil:
		return slices.ContainsFunc(deleted, former.isFollowedBy)
	case volumedir.IsEphemeral(claim), former.Volume == claim.Spec.VolumeName:
		return false
	case claim.Spec.VolumeName == "":
		return true
	}
	pv := f.Volumes[claim.Spec.VolumeName]
	if f.needsOtherClaim(claim) && former.Kind != Trash { // a static volume can have the same files
		return false
	}
	if pv == nil {
		return former.created.Before(claim.CreationTimestamp.Time)
	}
	// The restore of a snapshot from before an undelete takes back the origin of the volume, but not its data.
	if f.Nodes[volumedir.NodeOf(pv)].Stamps[pv.Name].Contains(volumedir.RootOf(former.Origin)) {
		return false
	}
	current := identityOf(pv)
	created, isRecorded := volumedir.ShapeOf(pv).Created()
	if !isRecorded && current.Origin == pv.Name {
		created = claim.CreationTimestamp.Time
	}
	return former.Origin != current.Origin && former.created.Before(created)
}

// isFollowedBy reports whether another volume was created and deleted later.
func (f Former) isFollowedBy(other Former) bool {
	return other.Origin != f.Origin && other.created.After(f.created) && other.end().After(f.end())
}

func (f Facts) needsOtherClaim(claim *corev1.PersistentVolumeClaim) bool {
	pv := f.Volumes[claim.Spec.VolumeName]
	return claim.Spec.VolumeName != "" && (pv == nil || volumedir.IsStatic(pv))
}

// isAccepted reports whether the data may go. A directory without a PersistentVolume has no date to compare.
func (f Facts) isAccepted(former Former) bool {
	return slices.ContainsFunc(f.Accepted, func(a Acceptance) bool {
		coversData := former.isStray() || !former.end().After(a.Until)
		return a.Claim == former.Claim && a.Origin == former.Origin && coversData
	})
}

// Spent returns the acceptances of which no copy is left. All must be the result of List for all claims.
func Spent(f Facts, all map[string][]Copy) (spent []Acceptance) {
	for _, node := range f.Nodes {
		if node.Err != nil || node.DiskAway {
			return nil
		}
	}
	origins := map[string]bool{}
	for _, pv := range f.Volumes {
		origins[identityOf(pv).Origin] = true
	}
	for _, list := range all {
		for _, c := range list {
			origins[c.Origin] = true
		}
	}
	for _, a := range f.Accepted {
		if !origins[a.Origin] {
			spent = append(spent, a)
		}
	}
	return spent
}
