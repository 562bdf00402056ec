package copies

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Wants reports whether the user still wants the data of a repository: a claim that is not left out of backups has
// that data, even if its PersistentVolume is lost, or the volume is retained without a claim.
func (f Facts) Wants(r repository.Record) bool {
	name := r.Claim
	retained := false
	if pv := f.volumeNamed(r.Volume); pv != nil {
		retained = pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain
		if pv.Spec.ClaimRef != nil {
			name = ClaimOf(pv)
		}
	}
	claim := f.ClaimsByName[name]
	switch {
	case claim == nil:
		return retained
	case claim.Spec.VolumeName == r.Volume:
		return !f.Retention.Excluded[name]
	case retained || claim.Spec.VolumeName == "":
		return retained
	}
	// An undelete or a restore brings the data of a deleted claim back in another PersistentVolume.
	current := f.volumeNamed(claim.Spec.VolumeName)
	mayHaveData := current == nil || identityOf(current).Origin == r.Origin()
	return mayHaveData && !f.Retention.Excluded[name]
}

// backupFates returns the fates of all backups. Needed has the copies that claims which were created again keep.
func (f Facts) backupFates(needed map[ID]volumedir.Why) map[ID]volumedir.Fate {
	lineages := repository.LineagesOf(slices.Collect(maps.Values(f.Repositories)))
	siblings := map[string]map[string]repository.Record{}
	wanted := map[string]bool{} // by repository
	for name, r := range f.Repositories {
		if siblings[lineages.Of(r)] == nil {
			siblings[lineages.Of(r)] = map[string]repository.Record{}
		}
		siblings[lineages.Of(r)][name] = r
		// A claim that comes back suspends the release of its data.
		wanted[r.Name] = f.Wants(r) || slices.ContainsFunc(r.Backups, func(b repository.Backup) bool { return needed[BackupID(b.ID)] != "" })
	}
	fates := map[ID]volumedir.Fate{}
	for _, records := range siblings {
		var later []descent.Copy
		hasIntact := false
		for i, b := range repository.BackupsOf(records, func(repository.Record) bool { return true }) {
			r := b.Repository
			own := b.Descent()
			own.Damaged = own.Damaged || !r.Location.InBucket() && f.GoneServers[r.Location.Server]
			isFirstIntact := !own.Damaged && !own.NotConsistent && !hasIntact
			switch {
			case !wanted[r.Name]: // deleting or excluding the claim releases all backups that have not diverged
				own.Released = !b.Diverged
			case i == 0 || isFirstIntact:
				own.Released = false
			}
			fate := f.fateOfBackup(b, own, later, wanted[r.Name])
			if why := needed[BackupID(b.ID)]; why != "" {
				fate = keep(why)
			}
			fates[BackupID(b.ID)] = fate
			hasIntact = hasIntact || isFirstIntact
			later = append(later, own)
		}
	}
	return fates
}

// isLastInSkipped reports whether a backup is the last consistent one in a location that gets no new backups of its
// volume. The later backups may all be on the machine of the volume itself.
func (f Facts) isLastInSkipped(b repository.Stored) bool {
	if !f.Retention.Skipped[b.Repository.Name] || b.Repository.Problem != "" {
		return false
	}
	for _, last := range slices.Backward(b.Repository.Backups) {
		if !last.FreezeFailed() {
			return last.ID == b.ID
		}
	}
	return false
}

// fateOfBackup returns the fate of a backup that no claim waits for. It names the reason that lasts longest.
func (f Facts) fateOfBackup(b repository.Stored, own descent.Copy, later []descent.Copy, isWanted bool) volumedir.Fate {
	stays := !descent.MayDelete(own, later...)
	switch {
	case stays && b.Diverged:
		return keep(volumedir.WhyDiverged)
	case stays && b.BeforeLoss:
		return keep(volumedir.WhyLastFull)
	case stays:
		return keep(volumedir.WhyNewest)
	case isWanted && !own.Released && f.isLastInSkipped(b):
		return keep(volumedir.WhyNewest)
	case f.Retention.Sets[b.Set]:
		return keep(volumedir.WhyInSnapshot)
	case f.Retention.Unscanned[b.Repository.Name]:
		return keep(volumedir.WhyClaimIsBack)
	case f.Retention.Restoring[b.ID], !isWanted && f.Retention.Transferring[b.Repository.Claim]:
		return keep(volumedir.WhyInTransfer)
	case own.Released:
		return expiring(volumedir.WhyReleased, 0)
	}
	return expiring(volumedir.WhySuperseded, 0)
}
