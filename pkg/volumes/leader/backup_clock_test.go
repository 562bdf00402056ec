package leader

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestRestorePassesOverFutureBackupInFormerRepository(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "first")
	w.backUp("first", 1)
	all, err := w.Repositories.List(t.Context())
	must(t, err)
	for _, r := range all {
		must(t, w.Repositories.Change(t.Context(), r, func(r *repository.Record) {
			r.Epoch = "before a restore"
			r.Backups[0].Time = r.Backups[0].Time.AddDate(1, 0, 0)
		}))
	}
	w.write(dir, "second")
	w.backUp("second", 1)
	expectFiles(t, w.dir.Path+"/volumes/*/config", 2)
	w.write(dir, "damaged")
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "second")
}
