package unused

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestOnlyWhatKelpKeepsForEverIsNamedAfterAMonth(t *testing.T) {
	e := observe.Evidence{Now: time.Now()}
	snapshot := func(name, reason string, days int) {
		spec := apis.SnapshotSpec{Node: "a", Location: "/backups/" + name, Reason: reason, Created: e.Now.AddDate(0, 0, -days)}
		e.Cluster.Snapshots = append(e.Cluster.Snapshots, apis.Snapshot{Spec: spec, Status: apis.SnapshotStatus{State: apis.SnapshotGood}})
	}
	trash := func(id string, reason volumedir.Reason, days int) {
		entry := volumedir.Entry{ID: id, Origin: volumedir.Origin{Reason: reason}, Deleted: e.Now.AddDate(0, 0, -days)}
		e.Kept.Trash = append(e.Kept.Trash, volumes.Deleted{Entry: entry, Fate: copies.FateWithoutServer(entry, 0, false)})
	}
	snapshot("old", "before-upgrade", 31)
	if got := CheckUnused(e); len(got) > 0 {
		t.Errorf("the only snapshot is offered for deletion: %+v", got)
	}
	snapshot("recent", "before-upgrade", 29)
	snapshot("monthly", "schedule", 90)
	snapshot("today", "schedule", 0)
	trash("old", volumedir.NodeLost, 31)
	trash("recent", volumedir.NodeLost, 29)
	trash("expires", volumedir.ClaimDeleted, 90)
	e.Kept.UnusedImages = []string{"shop:1"}

	got := CheckUnused(e)
	want := []string{"kelp image delete shop:1", "kelp snapshot delete old", "kelp volume purge --id old"}
	if len(got) != len(want) {
		t.Fatalf("got %+v", got)
	}
	for i, command := range want {
		if !strings.HasSuffix(got[i].Next[0], command) {
			t.Errorf("got %q, want %q", got[i].Next, command)
		}
	}
}

func TestUnreadableEntryOfTrashIsNamedAtOnce(t *testing.T) {
	e := observe.Evidence{Now: time.Now()}
	e.Kept.Trash = []volumes.Deleted{{Entry: volumedir.Entry{ID: "damaged", Deleted: e.Now}, Node: "a", Fate: volumedir.Fate{Why: volumedir.WhyUnreadable}}}
	got := CheckUnused(e)
	if len(got) != 1 || !strings.HasSuffix(got[0].Next[0], "kelp volume purge --id damaged") {
		t.Errorf("got %+v", got)
	}
}
