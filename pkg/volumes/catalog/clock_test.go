package catalog

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestMergeKeepsOrderAfterClockWasSetBack(t *testing.T) {
	t.Parallel()
	e := Entry{snapshots: []string{"first", "last"}}
	e.Record.Backups = []repository.Backup{{ID: "first", Time: time.Now().AddDate(1, 0, 0)}, {ID: "last", Time: time.Now()}}
	var r repository.Record
	e.mergeInto(&r)
	if len(r.Backups) != 2 || r.Backups[1].ID != "last" {
		t.Errorf("got %v", r.Backups)
	}
}
