package copies

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// ID identifies a copy.
type ID struct {
	Kind Kind
	// Node is empty for a backup. Name is the ID of the entry or the backup, or the volume of a directory.
	Node, Name string
}

// ID returns what identifies the copy.
func (c Copy) ID() ID {
	switch c.Kind {
	case Backup:
		return BackupID(c.Backup.ID)
	case Directory:
		return ID{Directory, c.Node, c.Volume}
	}
	return ID{c.Kind, c.Node, c.Entry.ID}
}

// BackupID returns the ID of the backup in a restic snapshot.
func BackupID(snapshot string) ID { return ID{Kind: Backup, Name: snapshot} }

// Fates returns the fate of every copy. All is the result of List. A fact that is missing keeps a copy, and so does
// the zero fate of a copy that the facts lack.
func Fates(f Facts, all map[string][]Copy) map[ID]volumedir.Fate {
	deleted := f.deletedVolumes(all)
	needed := map[ID]volumedir.Why{}
	for claim, list := range deleted {
		formers, _ := f.sortOut(f.ClaimsByName[claim], list)
		for _, former := range formers {
			for _, c := range filter(all[claim], former.Keeps) {
				needed[c.ID()] = former.why()
			}
		}
	}
	fates := f.backupFates(needed)
	for claim, list := range all {
		for _, c := range list {
			switch c.Kind {
			case Directory:
				fates[c.ID()] = keep(f.whyOfDirectory(c))
			case Standby:
				fates[c.ID()] = keep(volumedir.WhyStandby)
			case Trash:
				isLast := slices.ContainsFunc(deleted[claim], func(former Former) bool { return former.same(c) })
				fates[c.ID()] = f.fateOfEntry(c, needed[c.ID()], isLast)
			}
		}
	}
	return fates
}

func keep(why volumedir.Why) volumedir.Fate { return volumedir.Fate{Kind: volumedir.Keep, Why: why} }

// expiring returns the fate of an entry that only its age keeps.
func expiring(why volumedir.Why, left time.Duration) volumedir.Fate {
	if left <= 0 {
		return volumedir.Fate{Kind: volumedir.Expired, Why: why}
	}
	return volumedir.Fate{Kind: volumedir.Spare, Why: why, LeftSeconds: max(int64(left.Seconds()), 1)}
}

func (f Former) why() volumedir.Why {
	if f.Awaited {
		return volumedir.WhyAwaited
	}
	return volumedir.WhyLacked
}

func (f Facts) whyOfDirectory(c Copy) volumedir.Why {
	pv := f.Volumes[c.Volume]
	switch {
	case c.isStray() || pv == nil:
		return volumedir.WhyNoVolume
	case f.Claims[pv.Spec.ClaimRef.UID]:
		return volumedir.WhyInUse
	case pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain:
		return volumedir.WhyRetained
	}
	return volumedir.WhyLeaving
}

// fateOfEntry returns the fate of an entry of a trash. Needed is why a claim that was created again keeps it, or "".
// IsLast is set if it has the newest data of a deleted volume.
func (f Facts) fateOfEntry(c Copy, needed volumedir.Why, isLast bool) volumedir.Fate {
	period, isKnown := f.Retention.KeepOn[c.Node]
	if !isKnown {
		period = f.KeepDeleted
	}
	left := period - c.Entry.Age()
	if fate, isFinal := fateByReason(c.Entry.Entry, left); isFinal {
		return fate
	}
	switch {
	case needed == volumedir.WhyAwaited:
		return keep(needed)
	case f.awaitsReview(c):
		return keep(volumedir.WhyClaimIsBack)
	case needed != "":
		return keep(needed)
	case c.Entry.Reason == volumedir.ClaimDeleted:
		return expiring(volumedir.WhyDeleted, left)
	}
	switch why := f.whyOfSpare(c, isLast); why {
	case volumedir.WhySuperseded, volumedir.WhyDeleted:
		return expiring(why, left)
	case volumedir.WhyLastOfDeleted: // when its own time is over, its node gives it that of a deleted claim
		return volumedir.Fate{Kind: volumedir.Keep, Why: why, LeftSeconds: max(int64((max(left, 0) + period).Seconds()), 1)}
	default:
		return keep(why)
	}
}

// fateByReason returns the fate of an entry, and true, if that depends on nothing but the entry.
func fateByReason(e volumedir.Entry, left time.Duration) (volumedir.Fate, bool) {
	switch {
	case e.Reason == volumedir.NodeLost:
		return keep(volumedir.WhyDiverged), true
	case !e.Expendable():
		return keep(volumedir.WhyUnreadable), true
	case e.Reason == volumedir.DataReplaced:
		return expiring(volumedir.WhyReplaced, left), true
	}
	return volumedir.Fate{}, false
}

// FateWithoutServer returns the fate of an entry by what its node knows alone. Unless the reason is WhyNoServer,
// Fates has the same result. A full disk may be why no server responds, so it can still delete the entry, unless
// another machine was to have that data. HasSuccessor is set if the entry has data, and the node has a later volume
// of its claim.
func FateWithoutServer(e volumedir.Entry, left time.Duration, hasSuccessor bool) volumedir.Fate {
	if fate, isFinal := fateByReason(e, left); isFinal {
		return fate
	}
	switch {
	case e.MayBeLastCopy():
		return keep(volumedir.WhyNoServer)
	case e.Reason == volumedir.ClaimDeleted && hasSuccessor && !e.Shape.IsShortLived(e.Until):
		return volumedir.Fate{Kind: volumedir.LastResort, Why: volumedir.WhyNoServer}
	}
	return volumedir.Fate{Kind: volumedir.Spare, Why: volumedir.WhyNoServer}
}

// awaitsReview reports whether a restore of the cluster has brought back the deleted claim of an entry, and the
// recovery or the review has yet to decide about that entry.
func (f Facts) awaitsReview(c Copy) bool {
	isBack := f.volumeNamed(c.Volume) != nil || f.ClaimsByName[c.Claim] != nil
	wasDeletedBefore := c.Entry.Reason == volumedir.ClaimDeleted && c.Entry.Deleted.Before(f.Retention.Restored)
	return isBack && wasDeletedBefore && !f.Retention.Reviewed[c.Node]
}

// volumeNamed returns a PersistentVolume of any type, or nil.
func (f Facts) volumeNamed(name string) *corev1.PersistentVolume {
	if pv := f.Volumes[name]; pv != nil {
		return pv
	}
	return f.OtherVolumes[name]
}
