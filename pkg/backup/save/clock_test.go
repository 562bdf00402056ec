package save

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/robfig/cron/v3"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

func TestSnapshotFromTheFutureHidesNoOverdueOne(t *testing.T) {
	t.Parallel()
	s := NewScheduler(config.Default(), "", "")
	s.outcome.succeeded.Created = time.Now().AddDate(1, 0, 0)
	problems := health.NewTracker("test")
	s.reportSchedule(problems.Context(t.Context()), cron.Every(time.Hour), time.Now().AddDate(0, 0, -1))
	got := problems.Problems()
	if len(got) != 1 || got[0].Code != health.SnapshotOverdue {
		t.Errorf("got %v, want snapshot-overdue", got)
	}
}

func TestPauseAfterFailureFollowsTheDate(t *testing.T) {
	t.Parallel()
	end := NewScheduler(config.Default(), "", "").dateAfter(time.Hour)
	if strings.Contains(end.String(), " m=") {
		t.Errorf("%s has a monotonic reading", end)
	}
}

func TestSnapshotFollowsThoseOfOtherServers(t *testing.T) {
	t.Parallel()
	client := kinetest.Start(t)()
	key := "/registry/kelp.io/snapshots/kelp-two"
	isNew := clientv3.Compare(clientv3.ModRevision(key), "=", 0)
	put := clientv3.OpPut(key, `{"spec": {"node": "two", "created": "2026-11-24T12:00:00Z"}}`)
	if _, err := client.Txn(t.Context()).If(isNew).Then(put).Commit(); err != nil {
		t.Fatal(err)
	}
	m := snapshotfile.Metadata{Cluster: "a", Created: noon}
	earlier := earlierSnapshots(t.Context(), store.Dir(t.TempDir()), records.Source{Client: client, Kine: true}, m.Cluster)
	want := []time.Time{noon.AddDate(1, 0, 0)}
	if got := store.Followed(earlier, m); !slices.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("it follows %s, want %s", got, want)
	}
}
