package volumelist

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestVolumeIsOverdueAfterTwoSnapshots(t *testing.T) {
	t.Parallel()
	v := volumes.Volume{PV: &corev1.PersistentVolume{}, Claim: &corev1.PersistentVolumeClaim{}}
	at := time.Date(2027, 1, 2, 0, 1, 0, 0, time.UTC)
	h := history{config: config.Snapshots{Volumes: true, Schedule: "@every 12h"}, begun: at, newest: map[string]repository.Stored{v.PV.Name: {Backup: volumes.Backup{Time: at}}}}
	for age, want := range map[time.Duration]bool{13 * time.Hour: false, 25 * time.Hour: true} {
		if h.now = at.Add(age); (h.unprotected(v) != "") != want {
			t.Errorf("after %s, overdue is not %t", age, want)
		}
	}
}

func TestResultFromTheFutureHidesNoLaterOne(t *testing.T) {
	t.Parallel()
	v := volumes.Volume{PV: &corev1.PersistentVolume{}, Claim: &corev1.PersistentVolumeClaim{}}
	now := time.Now()
	judge := func(succeeded, failed time.Time) string {
		h := history{now: now, newest: map[string]repository.Stored{v.PV.Name: {Backup: volumes.Backup{Time: succeeded}}}}
		h.sets = []volumes.Set{{Finished: failed, Lacking: []volumes.Lack{{Claim: v.Name()}}}}
		return h.unprotected(v)
	}
	if judge(now.AddDate(1, 0, 0), now) == "" {
		t.Error("a failure is hidden")
	}
	if got := judge(now, now.AddDate(1, 0, 0)); got != "" {
		t.Errorf("after a success: %s", got)
	}
}

func TestOldVolumeIsNotOverdueBeforeScheduledBackupsHaveBegun(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 2, 0, 1, 0, 0, time.UTC)
	v := volumes.Volume{PV: &corev1.PersistentVolume{}, Claim: &corev1.PersistentVolumeClaim{}}
	v.Claim.CreationTimestamp.Time = now.AddDate(-1, 0, 0)
	for name, c := range map[string]struct {
		other   volumes.Backup
		overdue bool
	}{
		"only a backup by a person": {volumes.Backup{Time: now.AddDate(0, -1, 0)}, false},
		"first scheduled backup":    {volumes.Backup{Time: now.Add(-time.Hour), Scheduled: true}, false},
		"left out twice":            {volumes.Backup{Time: now.Add(-25 * time.Hour), Scheduled: true}, true},
	} {
		h := history{now: now, config: config.Snapshots{Volumes: true, Schedule: "@every 12h"}}
		h.begun = firstScheduled(map[string]repository.Record{"other": {Backups: []volumes.Backup{c.other}}})
		if got := h.unprotected(v); (got != "") != c.overdue {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestTornAndDamagedBackupsAreNotUsable(t *testing.T) {
	t.Parallel()
	got := usable([]repository.Stored{
		{Backup: volumes.Backup{ID: "torn", Consistency: repository.Consistency{NotConsistent: "db changed"}}},
		{Backup: volumes.Backup{ID: "damaged"}, Repository: repository.Record{Problem: "a pack is missing"}},
		{Backup: volumes.Backup{ID: "dump", Consistency: repository.Consistency{NotConsistent: "db changed", OptedOut: true}}},
	})
	if len(got) != 1 || got[0].ID != "dump" {
		t.Errorf("got %+v", got)
	}
}
