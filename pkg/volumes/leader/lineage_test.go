package leader

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// An undelete puts the data into a new PersistentVolume, and the backups of the old one are still its backups.
func TestLastFullBackupStaysAcrossAnUndelete(t *testing.T) {
	for name, wipedFirst := range map[string]bool{"wiped before the deletion": true, "wiped after the undelete": false} {
		t.Run(name, func(t *testing.T) {
			w, ctx := newWorld(t), t.Context()
			w.lead(fencing.Epoch{})
			deleteClaim := w.install("agent", "precious", 9*24*time.Hour)
			w.backUp("full", 1)
			content := "precious"
			wipe := func() {
				w.write(w.expect("data", "agent", content), "")
				content = ""
				w.backUp("wiped", 1)
			}
			if wipedFirst {
				wipe()
			}
			deleteClaim()
			must(t, w.Undelete(ctx, planning.UndeleteRequest{Claim: "shop/data"}, nil).Err)
			if !wipedFirst {
				wipe()
			}
			must(t, w.Forget(ctx, "full"))
			w.settle()
			w.expectBackups("data", "wiped", "full")
			w.expectProblems("warning volume-shrank")

			must(t, w.AcceptLoss(ctx, "shop/data"))
			w.settle()
			w.expectBackups("data", "wiped")
			w.expectProblems()
		})
	}
}

func TestBackupAfterAnUndeleteSupersedesTheEarlierBackups(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.lead(fencing.Epoch{})
	deleteClaim := w.install("agent", "precious", 9*24*time.Hour)
	w.backUp("before", 1)
	deleteClaim()
	must(t, w.Undelete(ctx, planning.UndeleteRequest{Claim: "shop/data"}, nil).Err)
	must(t, w.Forget(ctx, "before"))
	w.settle()
	w.expectBackups("data", "before")

	w.backUp("after", 1)
	must(t, w.Forget(ctx, "after"))
	w.settle()
	w.expectBackups("data", "after")
	w.expectProblems()
}
