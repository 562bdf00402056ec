package leader

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

func TestSnapshotAroundRestoreOfAllIsIncomplete(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.addFiles(w.provision("data", "agent", ""))
	_, err := w.Backup(t.Context(), operation.BackupRequest{Name: "long", To: w.dir, Claims: []string{"shop/data"}}, nil)
	must(t, err)
	_, err = w.RestoreAll(t.Context(), planning.RestoreAllRequest{Namespace: "shop", Snapshot: "both"}, nil)
	must(t, err)

	// The snapshot goes on with its other volume, as under a new leader.
	all, err := w.Operations.List(t.Context())
	must(t, err)
	for name, op := range all {
		if op.Backup != nil {
			must(t, state.Delete(t.Context(), w.Documents, operation.Document(name)))
		}
	}
	must(t, state.Delete(t.Context(), w.Documents, volumes.SetsDir+"/long"))
	w.backUp("long", 1)
	_, err = w.RestoreAll(t.Context(), wholeShop, nil)
	expectError(t, err, "snapshot long is incomplete: it lacks shop/files")
	w.backUp("next", 2)
}
