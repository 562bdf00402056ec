package copies

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// KeepFormer is how long kelp keeps the former volume of a claim that was created again.
const KeepFormer = 30 * 24 * time.Hour

// Former is the volume of a deleted claim whose name has come back with other data.
type Former struct {
	// Copy has its newest data: an entry of the trash, a directory that is retained or has no PersistentVolume, or a backup.
	Copy
	// LastBackup has an empty Kind if the volume has no backup with data.
	LastBackup Copy
	// ShortLived is set if the volume existed for less than a day, and has no backup.
	ShortLived bool
	// Kept is set while its entry and its last backup must not expire. Until is the earliest end of that.
	Kept  bool
	Until time.Time
	// Silent is why the node of the volume has not listed its trash, or nil.
	Silent error
	// NeedsOtherClaim is set if the new claim has a kind of volume that kelp cannot fill.
	NeedsOtherClaim bool

	shape   volumedir.Shape
	created time.Time // of its origin, or zero
	// isRecent is set in the time for which kelp keeps a former volume.
	isRecent bool
}

// Acceptance says that a person has let the former data of a claim go.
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

// FormerVolumes returns the former volumes of each claim, the most important first. All is the result of List.
// The result includes claims that have come back and are deleted again at this moment.
func FormerVolumes(f Facts, all map[string][]Copy) map[string][]Former {
	found := map[string][]Former{}
	for name, deleted := range f.deletedVolumes(all) {
		claim := f.ClaimsByName[name]
		var list []Former
		for _, former := range deleted {
			if f.isLacking(claim, former, deleted) && !f.isAccepted(former) {
				list = append(list, f.describe(claim, former))
			}
		}
		isNew := claim != nil && f.Now.Sub(claim.CreationTimestamp.Time) < KeepFormer
		list = slices.DeleteFunc(list, func(former Former) bool { return !former.isRecent && !isNew })
		if len(list) > 0 {
			found[name] = keepOldest(list)
		}
	}
	return found
}

// isLacking reports whether a deleted volume precedes the data that its claim has now. Without a claim, another of
// the deleted volumes must show that the name has come back.
func (f Facts) isLacking(claim *corev1.PersistentVolumeClaim, former Former, deleted []Former) bool {
	if !former.hasData() {
		return false
	}
	if claim == nil {
		return slices.ContainsFunc(deleted, former.isFollowedBy)
	}
	if isEphemeral(claim) || former.Volume == claim.Spec.VolumeName {
		return false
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

// isEphemeral reports whether a claim is that of an ephemeral volume. A StatefulSet that scales down also hands its
// claims to their pods, but their names end with the name of the pod.
func isEphemeral(claim *corev1.PersistentVolumeClaim) bool {
	owner := metav1.GetControllerOf(claim)
	return owner != nil && owner.Kind == "Pod" && strings.HasPrefix(claim.Name, owner.Name+"-")
}

func (f Facts) needsOtherClaim(claim *corev1.PersistentVolumeClaim) bool {
	pv := f.Volumes[claim.Spec.VolumeName]
	return claim.Spec.VolumeName != "" && (pv == nil || volumedir.IsStatic(pv))
}

func (f Facts) isAccepted(former Former) bool {
	return slices.ContainsFunc(f.Accepted, func(a Acceptance) bool {
		return a.Claim == former.Claim && a.Origin == former.Origin && !former.end().After(a.Until)
	})
}

// describe fills in the fields that depend on the new claim, which can be nil.
func (f Facts) describe(claim *corev1.PersistentVolumeClaim, former Former) Former {
	former.Silent = f.Nodes[former.home()].Err
	former.NeedsOtherClaim = claim != nil && f.needsOtherClaim(claim)
	if former.Entry.Reason == volumedir.ClaimDeleted { // its age does not depend on a clock
		former.Until = former.Entry.Deleted.Add(KeepFormer)
		former.isRecent = former.Entry.Age() < KeepFormer
		if former.isRecent && former.Until.Before(f.Now) {
			former.Until = f.Now.Add(KeepFormer - former.Entry.Age())
		}
		return former
	}
	// Other copies do not show when its claim was deleted. The limit is for a claim that comes back every day.
	returned := former.end().Add(KeepFormer)
	if claim != nil && claim.CreationTimestamp.Time.Before(returned) {
		returned = claim.CreationTimestamp.Time
	}
	former.Until = returned.Add(KeepFormer)
	former.isRecent = f.Now.Before(former.Until)
	return former
}

// keepOldest sorts the former volumes of a claim, and sets Kept. It chooses for each node and kind of copy, so that
// neither the report of another node nor an old backup can displace an entry of the trash.
func keepOldest(list []Former) []Former {
	slices.SortFunc(list, func(a, b Former) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), a.created.Compare(b.created), a.end().Compare(b.end()), cmp.Compare(a.Node, b.Node))
	})
	type place struct {
		node string
		kind Kind
	}
	taken := map[place]bool{}
	for i, former := range list {
		at := place{former.Node, former.Kind}
		if former.Kind == Backup {
			at.node = former.home()
		}
		list[i].Kept = former.isRecent && !former.ShortLived && !taken[at]
		taken[at] = true
	}
	return list
}

func (f Former) rank() int {
	switch {
	case f.ShortLived:
		return 2
	case !f.isRecent:
		return 1
	}
	return 0
}
