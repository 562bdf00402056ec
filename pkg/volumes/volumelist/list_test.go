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
	h := history{config: config.Snapshots{Volumes: true, Schedule: "@every 12h"}, newest: map[string]repository.Stored{v.PV.Name: {Backup: volumes.Backup{Time: at}}}}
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
