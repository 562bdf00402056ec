package leader

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// reportProblems reports what is wrong with the backups of volumes.
func (u *upkeep) reportProblems(ctx context.Context) error {
	all, err := u.Repositories.List(ctx)
	if err != nil {
		return err
	}
	list, err := u.listIfBackedUp(ctx, all)
	if err != nil {
		return err
	}
	var found []error
	for _, p := range problemsOf(list, repository.ByVolume(all), u.epoch.ID) {
		found = append(found, p)
	}
	health.Report(ctx, health.VolumeBackupFailed, errors.Join(found...))
	return nil
}

// listIfBackedUp returns no volumes before the first backup, so that an idle cluster without any lists no objects.
func (u *upkeep) listIfBackedUp(ctx context.Context, all map[string]repository.Record) ([]volumelist.Status, error) {
	if len(all) == 0 {
		if sets, err := u.Sets(ctx); len(sets) == 0 {
			return nil, err
		}
	}
	return volumelist.For(u.Cluster).List(ctx, u.settings())
}

// problemsOf returns the problems of the volumes, and of the backups of each, also of deleted ones.
func problemsOf(list []volumelist.Status, backups map[string][]repository.Stored, epoch string) (found []health.Problem) {
	exists := map[string]bool{}
	for _, s := range list {
		exists[s.Volume] = true
		damaged := len(backups[s.Volume]) > 0 && backups[s.Volume][0].Repository.Problem != ""
		if s.Unprotected != "" && !damaged {
			found = append(found, health.Problem{
				Code: health.VolumeBackupFailed, Object: s.Claim, Cause: "the volume of " + s.Claim + " has no recent backup: " + s.Unprotected,
				Remedy: "correct the cause, then run: kelp volume backup " + s.Claim,
			})
		}
		if s.FreezeFailed() && s.Unprotected == "" {
			found = append(found, health.Problem{
				Code: health.VolumeBackupFailed, Object: s.Claim, Cause: "the last backup of " + s.Claim + " is " + s.Caveat(),
				Remedy: "correct the cause, then run: kelp volume backup " + s.Claim,
			})
		}
		if s.LastFull != nil && s.Last != nil {
			found = append(found, health.Problem{
				Code: health.VolumeShrank, Object: s.Claim, Cause: "the volume of " + s.Claim + " " + describeLoss(*s.LastFull, *s.Last),
				Remedy: fmt.Sprintf("kelp volume restore %[1]s --snapshot %[2]s, or if that was intended: kelp volume accept %[1]s", s.Claim, s.LastFull.Set),
			})
		}
	}
	seen := map[string]bool{}
	for _, volume := range slices.Sorted(maps.Keys(backups)) {
		for i, b := range backups[volume] {
			if b.Diverged {
				found = append(found, divergedBackup(b))
			}
			r, needed := b.Repository, i == 0 && exists[volume]
			// The original cluster or the user may have deleted those from before a restore.
			matters := needed || r.Epoch == epoch
			if matters && !seen[r.Name] {
				seen[r.Name] = true
				found = append(found, repositoryProblems(r, needed)...)
			}
		}
	}
	return found
}

// repositoryProblems returns the problem of a repository, if it has one. Needed is whether it has the
// newest backup of a volume that exists.
func repositoryProblems(r repository.Record, needed bool) []health.Problem {
	subject := "the backups of " + r.Claim + " in " + r.Path()
	p := health.Problem{Code: health.VolumeBackupDamaged, Object: r.Claim, Cause: subject + " are damaged: " + r.Problem}
	if r.Missing() {
		p.Cause = subject + " are missing"
	}
	serverLeft := strings.Contains(r.Checks.Error, job.ErrGone.Error())
	switch {
	case r.Missing() && needed && !r.Location.InBucket():
		p.Remedy = "mount the disk on " + r.Location.Server + ", and kelp finds them within a minute; if they are gone, run: kelp volume backup " + r.Claim
	case r.Problem != "" && needed:
		p.Remedy = "check the disk, or the lifecycle rules of the bucket, then run: kelp volume backup " + r.Claim
	case r.Problem != "":
		p.Severity, p.Remedy = health.Warning, "bring the files back and run kelp snapshot verify, or let them go: kelp volume forget NAME deletes the backups of all claims in that snapshot"
	case r.Checks.Error == "", serverLeft && !needed:
		return nil
	default:
		p.Code, p.Cause, p.Remedy = health.VolumeCheckFailed, subject+" were not checked: "+r.Checks.Error, "correct the cause, then run: kelp snapshot verify"
	}
	return []health.Problem{p}
}

func describeLoss(full, now repository.Backup) string {
	return fmt.Sprintf("lost most of its data: it shrank from %s to %s, and kelp keeps its backup in %s", printable.Size(full.Bytes), printable.Size(now.Bytes), full.Set)
}
