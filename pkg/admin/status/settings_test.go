package status

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestSnapshotIsDueDuringItsRandomDelay(t *testing.T) {
	t.Parallel()
	var cfg config.Config
	cfg.Snapshots.Schedule = "0 */6 * * *"
	cfg.Snapshots.Jitter = config.Duration(5 * time.Minute)
	for name, c := range map[string]struct {
		started, saved, now time.Duration // after noon
		reason, want        string
	}{
		"before its time":      {-time.Hour, -6 * time.Hour, -time.Minute, "schedule", "next in 60s"},
		"during the delay":     {-time.Hour, -6 * time.Hour, 3 * time.Second, "schedule", "next is due now"},
		"saved":                {-time.Hour, time.Minute, 2 * time.Minute, "schedule", "next in 5h58m"},
		"saved by hand":        {-time.Hour, time.Minute, 2 * time.Minute, "manual", "next is due now"},
		"long after the delay": {-time.Hour, -6 * time.Hour, time.Hour, "schedule", "next in 5h"},
		"new cluster":          {time.Minute, time.Minute, 2 * time.Minute, "manual", "next in 5h58m"},
	} {
		cluster := Cluster{Datastore: Datastore{Kind: config.DatastoreSQLite}}
		saved := snapshot(apis.SnapshotGood, noon.Add(c.saved))
		saved.Spec.Reason = c.reason
		cluster.Snapshots.add(saved)
		now := noon.Add(c.now)
		cluster.AddSettings(cfg, supervisor.Snapshot{Started: noon.Add(c.started)}, now)
		if got := cluster.Snapshots.line(now); !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
