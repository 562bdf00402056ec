package save

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestOnlyCompleteAndUploadedSnapshotsSucceed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change           func(*store.Entry)
		uploadErr        error
		retried, success bool
	}{
		"complete":       {change: func(*store.Entry) {}, success: true},
		"lacks a volume": {change: func(e *store.Entry) { e.Volumes = &snapshotfile.Volumes{Lacking: 1} }, retried: true},
		"found no pod":   {change: func(e *store.Entry) { e.Volumes = &snapshotfile.Volumes{NotConsistent: 1, Unfrozen: true} }, retried: true},
		"lacks all":      {change: func(e *store.Entry) { e.VolumesFailed = true }, retried: true},
		"failed freeze":  {change: func(e *store.Entry) { e.Volumes = &snapshotfile.Volumes{Count: 1, NotConsistent: 1} }},
		"lacks an image": {change: func(e *store.Entry) { e.LacksImages = []string{"shop"} }},
		"not uploaded":   {change: func(e *store.Entry) { e.Uploaded = "" }, uploadErr: errors.New("refused")},
	} {
		cfg, e := config.Default(), entry("a", store.Scheduled, "one", 0)
		cfg.S3.Bucket, e.Uploaded = "b", "s3://b/a"
		c.change(&e)
		s, problems := NewScheduler(cfg, "", ""), health.NewTracker("test")
		s.save = func(context.Context, Source, Request) (store.Entry, error) { return e, nil }
		s.uploadErr, s.now = c.uploadErr, func() time.Time { return noon.Add(time.Hour) }
		if err := s.saveScheduled(t.Context(), &apiClient{kube: fake.NewClientset()}); (err != nil) != c.retried {
			t.Errorf("%s: %v", name, err)
		}
		s.observe([]store.Entry{e})
		ctx := problems.Context(t.Context())
		s.reportSchedule(ctx, cron.Every(6*time.Hour), noon.Add(-12*time.Hour))
		overdue := slices.ContainsFunc(problems.Problems(), func(p health.Problem) bool { return p.Code == health.SnapshotOverdue })
		n := s.Counts()
		if slices.Contains([]bool{n.Saved == 0, n.Failed == 1, n.Failing, n.Newest.IsZero(), overdue}, c.success) {
			t.Errorf("%s: %+v, %v", name, n, problems.Problems())
		}
		if s.endSchedule(ctx); len(problems.Problems()) > 0 {
			t.Errorf("%s: a former leader reports %v", name, problems.Problems())
		}
	}
}

func TestIncompleteSnapshotsAreRetriedLessAndLessOften(t *testing.T) {
	t.Parallel()
	var r retries
	got := fmt.Sprint(r.after(errLacksVolumes), r.after(errLacksVolumes), r.after(errNoQuorum), r.after(errLacksVolumes), r.after(nil), r.after(errLacksVolumes))
	if got != "5m0s 10m0s 5m0s 20m0s 5m0s 5m0s" {
		t.Errorf("the pauses are %s", got)
	}
}

func TestRotationMakesOneSnapshotDue(t *testing.T) {
	t.Parallel()
	owner := store.OwnerOf(machine(t))
	owner.S3.Bucket = "b"
	var r rotations
	for i, token := range []string{"old", "old", "new", "new"} {
		writeFiles(t, map[string]string{owner.Paths.TokenFile: token, pki.SealingFile(owner.Paths): "key"})
		if got := r.happened(owner); got != (i == 2) {
			t.Errorf("pass %d: %t", i, got)
		}
	}
}
