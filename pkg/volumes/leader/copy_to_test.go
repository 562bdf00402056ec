package leader

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestBackupReplacesTheDataOfAnotherClaim(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	production := w.provision("data", "agent", "monday")
	w.provision("staging", "server", "experiments")
	w.backUp("first", 2)
	between := time.Now()
	w.write(production, "tuesday")
	w.backUp("second", 2)

	refresh := planning.RestoreRequest{Claim: "shop/data", To: "shop/staging"}
	expectError(t, w.Restore(t.Context(), refresh, nil).Err, "--replace moves its data to the trash")
	w.expect("staging", "server", "experiments")
	refresh.Replace = true
	must(t, w.Restore(t.Context(), refresh, nil).Err)
	w.expect("staging", "server", "tuesday")
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/staging"}, nil).Err)
	w.expect("staging", "server", "experiments")

	refresh.Before = between
	must(t, w.Restore(t.Context(), refresh, nil).Err)
	w.expect("staging", "server", "monday")
	refresh.Before = between.Add(-time.Hour)
	expectError(t, w.Restore(t.Context(), refresh, nil).Err, "from shop/data: it has no backup from before")
	w.expect("data", "agent", "tuesday")

	w.backUp("third", 2)
	all, err := w.Repositories.List(t.Context())
	must(t, err)
	for _, b := range repository.BackupsOf(all, func(repository.Record) bool { return true }) {
		if b.Diverged {
			t.Errorf("the backup of %s in %s has a warning", b.Repository.Claim, b.Set)
		}
	}
	results, err := w.RestoreAll(t.Context(), planning.RestoreAllRequest{Namespace: "shop", Before: between}, nil)
	must(t, err, results[0].Err, results[1].Err)
	w.expect("data", "agent", "monday")
	w.expect("staging", "server", "experiments")
}

func TestClaimWithBackupsOfItsOwnIsNotAmbiguous(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "former")
	w.backUp("first", 1)
	between := time.Now()
	former, err := w.VolumeOf(t.Context(), "shop/data")
	must(t, err, w.api.Tracker().Delete(volumeResource, "", former.PV.Name), w.api.Tracker().Delete(claimResource, "shop", "data"))
	dir := w.provision("data", "agent", "current")
	w.backUp("second", 1)
	w.write(dir, "mistake")

	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "current")
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", To: "shop/old", Before: between}, nil).Err)
	w.expect("old", "agent", "former")
}
