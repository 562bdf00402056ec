package planning

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestDeletedClaimKeepsNoSnapshotWithWrongDateInFront(t *testing.T) {
	t.Parallel()
	now := time.Now()
	wrong := volumes.Backup{ID: "a", Set: "wrong", Time: now.AddDate(1, 0, 0)}
	last := volumes.Backup{ID: "b", Set: "last", Time: now.Add(-time.Hour), Stamp: descent.Parse("run.2")}
	all := copies.List(copies.Facts{Now: now, Repositories: map[string]repository.Record{
		"one": {Claim: "shop/deleted", Volume: "pvc-1", Backups: []volumes.Backup{wrong}},
		"two": {Claim: "shop/data", Volume: "pvc-2", Backups: []volumes.Backup{wrong, last}},
	}})
	app := application{backups: append(all["shop/deleted"], all["shop/data"]...)}
	got, err := app.snapshot()
	if err != nil || got != "last" {
		t.Errorf("got %q, %v", got, err)
	}
}
