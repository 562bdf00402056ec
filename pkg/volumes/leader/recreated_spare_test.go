package leader

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// newWorldWithLostTarget has a volume that has moved to the server, and has lost its directory there.
func newWorldWithLostTarget(t *testing.T) *world {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.install("agent", "orders", 9*24*time.Hour)
	must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
	w.settle()
	w.expectFate(w.expectTrash("moved on agent: orders").Entries[0].ID, volumedir.WhySuperseded)
	must(t, os.RemoveAll(w.expect("data", "server", "orders")))
	return w
}

func TestPurgeWithoutNameSparesLastCopyOfClaim(t *testing.T) {
	w := newWorldWithLostTarget(t)
	if d := w.expectTrash("moved on agent: orders").Entries[0]; d.Fate.Ends() || d.Fate.Why != volumedir.WhyOutOfReach {
		t.Errorf("the last copy has the fate %+v", d.Fate)
	}
}

func TestLastCopyGetsTheTimeOfItsDeletedClaim(t *testing.T) {
	w := newWorldWithLostTarget(t)
	w.removeObjects("data")
	w.expireTrash()
	w.expectTrash("deleted on agent: orders")
	w.expireTrash()
	w.expectTrash()
}

func TestClaimThatComesBackEmptyIsReportedWithTheSourceOfItsMove(t *testing.T) {
	w := newWorldWithLostTarget(t)
	w.removeObjects("data")
	w.install("server", "empty installation", 0)
	remedy := w.expectRecreated(w.newLeaderOfRecreated(), "in the trash of node agent")
	w.expireTrash()
	w.expireTrash()
	entry := w.expectTrash("moved on agent: orders").Entries[0]
	if !strings.Contains(remedy, "kelp volume undelete shop/data --id "+entry.ID) {
		t.Fatalf("the remedy is %q", remedy)
	}
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data", ID: entry.ID}, nil).Err)
	w.expect("data", "agent", "orders")
	w.expectRecreated(w.newLeaderOfRecreated(), "")
}

// A claim that is deleted while its disk is not mounted leaves its directory, and so does the restore of a cluster.
func TestClaimThatComesBackEmptyIsReportedWithItsFormerDirectory(t *testing.T) {
	for name, backups := range map[string][]string{"without a backup": nil, "with an older backup": {"older"}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.lead(fencing.Epoch{})
			w.install("agent", "orders", 9*24*time.Hour)
			for _, backup := range backups {
				w.backUp(backup, 1)
			}
			dir := w.expect("data", "agent", "orders")
			w.removeObjects("data")
			w.install("agent", "empty installation", 0)
			w.expectRecreated(w.newLeaderOfRecreated(), "node agent; that directory has no PersistentVolume")

			found, err := w.FindCopies(t.Context(), volumes.Search{Claim: "shop/data"})
			must(t, err)
			formers := found.FormerVolumes()["shop/data"]
			if len(formers) != 1 || formers[0].Path != dir {
				t.Fatalf("the former volumes are %v, want %s", formers, dir)
			}
			must(t, w.AcceptFormer(t.Context(), formers))
			w.expectRecreated(w.newLeaderOfRecreated(), "")
		})
	}
}
