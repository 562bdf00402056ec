package objects

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
)

func TestNewestSnapshotAfterClockWasSetBack(t *testing.T) {
	t.Parallel()
	now := time.Now()
	at := func(days int, revision int64) apis.Snapshot {
		return apis.Snapshot{Spec: apis.SnapshotSpec{Created: now.AddDate(0, 0, days)}, Status: apis.SnapshotStatus{State: apis.SnapshotGood, Revision: revision}}
	}
	made := []apis.Snapshot{at(-2, 1), at(365, 2), at(-1, 3)}
	for i, want := range made {
		if got := NewestSnapshot(made[:i+1], now); got.Status.Revision != want.Status.Revision {
			t.Errorf("of %d snapshots, the newest has revision %d", i+1, got.Status.Revision)
		}
	}
}
