package copies

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// deletedVolumes returns the volumes of deleted claims that still have a copy, by the names of these claims.
func (f Facts) deletedVolumes(all map[string][]Copy) map[string][]Former {
	deleted := map[string][]Former{}
	add := func(c Copy, shape volumedir.Shape) {
		former := Former{Copy: c, shape: shape}
		former.LastBackup = f.lastBackupOf(all[c.Claim], c.Origin)
		former.requested, _ = first(all[c.Claim], func(b Copy) bool {
			return b.Kind == Backup && b.State != Gone && b.Origin == c.Origin && b.Bytes > 0 && !b.Backup.Scheduled
		})
		isLeftOver := c.Kind == Trash && c.Entry.Reason != volumedir.ClaimDeleted // the volume has lived on after it
		former.isShortLived = !isLeftOver && shape.IsShortLived(former.end())
		if created, _ := shape.Created(); !created.After(f.Now.Add(time.Hour)) { // otherwise a clock was wrong
			former.created = created
		}
		deleted[c.Claim] = append(deleted[c.Claim], former)
	}
	for _, pv := range f.Volumes {
		if uid := pv.Spec.ClaimRef.UID; uid != "" && !f.Claims[uid] && !isInTrash(pv, all[ClaimOf(pv)]) {
			add(f.releasedDirectory(pv), volumedir.ShapeOf(pv))
		}
	}
	claimed := f.claimedVolumes()
	for claim, list := range all {
		for _, c := range list {
			if c.isEntryOfVolume() && c.Entry.Reason == volumedir.ClaimDeleted {
				add(c, c.Entry.Shape)
			}
		}
		for _, origin := range originsOf(list) {
			hasLastData := slices.ContainsFunc(deleted[claim], func(other Former) bool {
				return other.Origin == origin && other.State != Unconfirmed && other.State != Gone && f.offersData(other)
			})
			if hasLastData {
				continue
			}
			switch last := f.lastRemainderOf(list, origin, claimed); last.Kind {
			case Backup:
				add(last, last.Backup.Repository.Shape)
			case Trash:
				add(last, last.Entry.Shape)
			case Directory: // only a walk through its files could date it
				last.Time = f.ClaimsByName[claim].CreationTimestamp.Time
				add(last, volumedir.Shape{})
			}
		}
	}
	return deleted
}

// isInTrash reports whether the directory of a released PersistentVolume has just reached the trash.
func isInTrash(pv *corev1.PersistentVolume, list []Copy) bool {
	released, isReleased := volumedir.ReleasedAt(pv)
	return isReleased && slices.ContainsFunc(list, func(c Copy) bool {
		return c.Kind == Trash && c.Volume == pv.Name && c.Node == volumedir.NodeOf(pv) && c.Entry.Until.Equal(released)
	})
}

func (f Facts) releasedDirectory(pv *corev1.PersistentVolume) Copy {
	state := Released
	if _, isMember := f.Nodes[volumedir.NodeOf(pv)]; !isMember && len(f.Nodes) > 0 {
		state = Gone
	}
	return Copy{
		Kind:     Directory,
		State:    state,
		Claim:    ClaimOf(pv),
		Identity: identityOf(pv),
		Time:     releaseTime(pv, f.Now),
		Node:     volumedir.NodeOf(pv),
		Path:     volumedir.PathOf(pv),
	}
}

func (c Copy) isEntryOfVolume() bool {
	return c.Kind == Trash && volumedir.ValidName(c.Entry.Directory)
}

func originsOf(list []Copy) (origins []string) {
	for _, c := range list {
		if !slices.Contains(origins, c.Origin) {
			origins = append(origins, c.Origin)
		}
	}
	return origins
}

// lastRemainderOf returns the newest copy of an origin whose directory has not reached the trash, as when its disk
// had died. That is its last backup, or an entry that a move, a conversion, a standby or a lost node has left.
// It is the directory itself if its disk was not mounted, or if the restore of a cluster has forgotten the claim.
func (f Facts) lastRemainderOf(list []Copy, origin string, claimed claimedVolumes) Copy {
	backup := f.lastBackupOf(list, origin)
	hasData := func(c Copy) bool { return c.isEntryOfVolume() && c.Origin == origin && !c.Entry.IsEmpty() }
	isDeleted := func(c Copy) bool { return hasData(c) && c.Entry.Reason == volumedir.ClaimDeleted }
	// An entry that only its own node vouches for must not displace another copy.
	mayBeUnconfirmed := backup.Kind == "" && !slices.ContainsFunc(list, isDeleted)
	for _, c := range list {
		if c.same(backup) && backup.State == Usable {
			break
		}
		isOffered := c.State == Usable
		if c.State == Unconfirmed {
			isOffered = mayBeUnconfirmed && c.Entry.Reason != volumedir.DataReplaced
		}
		isLeftOver := hasData(c) && !isDeleted(c)
		if c.Kind == Directory {
			isLeftOver = c.Origin == origin && f.precedesClaim(c)
		}
		if isOffered && isLeftOver && !claimed.has(c) {
			return c
		}
	}
	return backup
}

// precedesClaim reports whether a directory has the name of a claim, but belongs to another volume. While a claim
// waits for its PersistentVolume, the directory may be its own.
func (f Facts) precedesClaim(directory Copy) bool {
	claim := f.ClaimsByName[directory.Claim]
	if claim == nil {
		return false
	}
	if claim.Spec.VolumeName == "" {
		return directory.Volume != "pvc-"+string(claim.UID)
	}
	return f.Volumes[claim.Spec.VolumeName] != nil
}

// claimedVolumes are the identities of the volumes whose claims exist.
type claimedVolumes struct {
	byVolume map[string]Identity
	origins  map[string]bool
}

func (f Facts) claimedVolumes() claimedVolumes {
	claimed := claimedVolumes{byVolume: map[string]Identity{}, origins: map[string]bool{}}
	for _, pv := range f.Volumes {
		if f.Claims[pv.Spec.ClaimRef.UID] {
			v := identityOf(pv)
			claimed.byVolume[v.Volume] = v
			claimed.origins[v.Origin] = true
		}
	}
	return claimed
}

// has reports whether a claim, with any name, has the volume of a copy.
func (v claimedVolumes) has(c Copy) bool {
	if v.origins[c.Origin] {
		return true
	}
	sameVolume, found := v.byVolume[c.Volume]
	return found && c.IsOf(sameVolume)
}

// lastBackupOf returns the newest backup of an origin that has data. One that is damaged or not consistent is the last
// resort. It returns none if an administrator has bound the volume to another claim.
func (f Facts) lastBackupOf(list []Copy, origin string) Copy {
	for _, state := range []State{Usable, Damaged, NotConsistent} {
		last, found := first(list, func(c Copy) bool { return c.Kind == Backup && c.State == state && c.Origin == origin && c.Bytes > 0 })
		if !found {
			continue
		}
		if pv := f.Volumes[last.Volume]; pv != nil && ClaimOf(pv) != last.Claim {
			break
		}
		return last
	}
	return Copy{}
}

// offersData reports whether a former volume may have files that a person can get back. A directory on its way to
// the trash counts only while it can keep a claim from starting empty.
func (f Facts) offersData(former Former) bool {
	switch {
	case former.Kind == Trash:
		return !former.Entry.IsEmpty()
	case former.IsLeaving():
		return awaitsProvisioner(f.ClaimsByName[former.Claim])
	}
	return true
}

// IsLeaving reports whether the volume is a directory on its way to the trash.
func (f Former) IsLeaving() bool {
	return f.Kind == Directory && !f.isStray() && f.shape.Policy != corev1.PersistentVolumeReclaimRetain
}

// end returns the time of the newest data as it is recorded. Copy.Time can change between two listings.
func (f Former) end() time.Time {
	if f.Kind == Trash {
		return f.Entry.DataTime()
	}
	return f.Time
}

// home returns the node that has had the volume last.
func (f Former) home() string {
	switch {
	case f.Kind == Backup, f.Entry.IsStandby():
		return f.shape.Node
	case f.Entry.MovedTo != "":
		return f.Entry.MovedTo
	}
	return f.Node
}
