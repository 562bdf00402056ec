package leader

import (
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestLongFreezeIsOnceADayWithinProbesAndAcrossLeaders(t *testing.T) {
	w := newWorld(t)
	var limit atomic.Int64
	w.beforeJobs(func(_ string, j *job.Job) {
		if j.Kind == job.Backup {
			limit.Store(int64(w.onlyRepository().Grant.Pods[0].Pause))
		}
	})
	expectLimit := func(set string, want time.Duration) {
		t.Helper()
		stop := w.lead(fencing.Epoch{})
		defer stop()
		w.backUp(set, 1)
		if got := time.Duration(limit.Load()); got != want {
			t.Errorf("backup %s may freeze the pod for %s, want %s", set, got, want)
		}
	}
	passDay := func() {
		w.changeBackups(func(b *repository.Backup) { b.Time = b.Time.Add(-25 * time.Hour) })
		must(t, w.Repositories.Change(t.Context(), w.onlyRepository(), func(r *repository.Record) { r.LongFreeze = r.LongFreeze.Add(-25 * time.Hour) }))
	}
	w.provision("data", "agent", "old")
	pod := runningPod("db", "agent", nil, "data")
	pod.Spec.Containers[1].LivenessProbe = &corev1.Probe{PeriodSeconds: 10, TimeoutSeconds: 1, FailureThreshold: 3}
	must(t, w.api.Tracker().Add(pod))

	expectLimit("old-claim", 20*time.Second)
	passDay()
	expectLimit("long", 20*time.Second)
	w.failFreezeIn("long")
	expectLimit("same-day", 3*time.Second)
	w.failFreezeIn("same-day")
	passDay()
	expectLimit("next-day", 20*time.Second)
}

func TestWhenLongFreezeIsDue(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ago := func(hours time.Duration) time.Time { return now.Add(-hours * time.Hour) }
	record := func(consistent, long time.Time) repository.Record {
		return repository.Record{Backups: []repository.Backup{{Time: consistent}}, LongFreeze: long}
	}
	type records = map[string]repository.Record
	for name, c := range map[string]struct {
		created time.Time
		records records
		want    bool
	}{
		"a new claim":            {created: ago(1)},
		"never backed up":        {created: ago(25), want: true},
		"a recent backup":        {records: records{"a": record(ago(23), ago(100))}},
		"on another server":      {records: records{"a": record(ago(50), ago(30)), "b": record(ago(60), ago(6))}},
		"dates of a wrong clock": {records: records{"a": record(ago(-1000), ago(-1000))}, want: true},
	} {
		v := volumes.Volume{Claim: &corev1.PersistentVolumeClaim{}}
		v.Claim.CreationTimestamp.Time = c.created
		if got := isLongFreezeDue([]freezePast{freezePastOf(v, c.records, now)}, now); got != c.want {
			t.Errorf("%s: due is %v", name, got)
		}
	}
}
