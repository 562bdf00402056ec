package leader

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestUnrelatedUndeleteDoesNotReleaseDivergedBackup(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "common")
	w.backUp("common", 1)
	w.write(dir, "only in the backup")
	w.backUp("diverged", 1)
	r := w.onlyRepository()
	must(t, w.Repositories.MarkDiverged(ctx, repository.Stored{Backup: r.Backups[1], Repository: r}, true))

	w.write(dir, "other history") // the claim has returned to the node of the backup
	must(t, w.Restore(ctx, volumes.RestoreRequest{Claim: "shop/data", Snapshot: "common"}, nil).Err)
	must(t, w.Undelete(ctx, volumes.UndeleteRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "other history")
	expectText(t, w.warningOfBackup(), "their backup in diverged")
}
