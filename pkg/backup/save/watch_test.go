package save

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestSnapshotThatHangsBecomesOverdue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config.Default()
		cfg.DataDir = t.TempDir()
		cfg.Snapshots.Schedule = "* * * * *"
		cfg.Snapshots.Jitter = 0
		s := NewScheduler(cfg, "", "")
		s.api = &apiClient{kube: fake.NewClientset()}
		problems := health.NewTracker("test")
		ctx, cancel := context.WithCancel(problems.Context(t.Context()))
		defer cancel()
		var whileHanging []health.Problem
		s.save = func(ctx context.Context, _ Source, _ Request) (store.Entry, error) {
			poll.Pause(ctx, 3*time.Minute) // on the clock of synctest
			whileHanging = problems.Problems()
			cancel()
			return store.Entry{}, ctx.Err()
		}
		if err := s.Run(ctx); err != nil {
			t.Fatal(err)
		}
		if len(whileHanging) != 1 || whileHanging[0].Code != health.SnapshotOverdue || !strings.Contains(whileHanging[0].Cause, cfg.SnapshotDir()) {
			t.Errorf("got %v, want snapshot-overdue with the directory", whileHanging)
		}
	})
}
