package leader

import (
	"os"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// forgetPair deletes the record of the only pair, as the restore of an older snapshot does.
func (w *world) forgetPair() {
	records, err := w.Standbys.List(w.t.Context())
	must(w.t, err)
	must(w.t, state.Delete(w.t.Context(), w.Documents, "volumes/standbys/"+records[0].ID))
}

func TestCopyThatRestoredClusterDoesNotKnowExpiresOnlyIfItsVolumeExists(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(w *world, dir string)
		want    volumedir.Reason
	}{
		"volume in place": {func(*world, string) {}, volumedir.StandbyEnded},
		"node evicted":    {func(w *world, _ string) { w.evict("agent") }, volumedir.NodeLost},
		"volume missing":  {func(w *world, dir string) { must(w.t, os.RemoveAll(dir)) }, volumedir.NodeLost},
		"volume moved":    {func(w *world, _ string) { must(w.t, w.Move(w.t.Context(), "shop/data", "server", nil).Err) }, volumedir.StandbyEnded},
	} {
		t.Run(name, func(t *testing.T) {
			w, dir := newPairWorld(t, "data")
			c.prepare(w, dir)
			w.forgetPair()
			w.maintainPairs(fencing.Epoch{ID: "restored"})
			w.expectInTrashOfServer(c.want, "data")
		})
	}
}

func TestCopyThatRestoredClusterDoesNotKnowWaitsForItsSilentNode(t *testing.T) {
	w, _ := newPairWorld(t, "data")
	w.forgetPair()
	w.setDown("agent", true)
	w.maintainPairs(fencing.Epoch{ID: "restored"})
	w.expectReasonsInTrash("server")
	w.setDown("agent", false)
	w.maintainPairs(fencing.Epoch{ID: "restored"})
	w.expectInTrashOfServer(volumedir.StandbyEnded, "data")
}
