package leader

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// crowdTrash gives the trash of a node a deleted claim, and then the source of a move of the claim shop/other,
// which is on the agent. That source leaves the reserve free, but no room for standby copies.
func (w *world) crowdTrash(node string) {
	storage := w.machines[node].Paths.LocalStorage
	must(w.t, os.RemoveAll(volumedir.At(storage).Trash().Dir())) // it can contain the source of a conversion
	w.deleteClaim("gone", w.provision("gone", node, "released"))
	name := volumedir.Name("pvc-00000000-0000-0000-0000-000000000000", "shop", "other")
	current := w.provision("other", "agent", "current")
	w.setOrigin(current, volumedir.VolumeOf(name))
	must(w.t, os.Mkdir(filepath.Join(storage, name), 0o777))
	file, err := os.Create(filepath.Join(storage, name, "file"))
	must(w.t, err)
	must(w.t, unix.Syncfs(int(file.Fd())))
	space, err := disk.Measure(storage)
	must(w.t, err)
	err = unix.Fallocate(int(file.Fd()), 0, 0, space.Spare()-btrfs.Headroom(space)/2)
	must(w.t, err, file.Sync(), file.Close())
	must(w.t, volumedir.At(storage).Discard(w.t.Context(), name, volumedir.Origin{Claim: "shop/other", Reason: volumedir.VolumeMoved}))
}

// setOrigin records that the data in a directory began in another PersistentVolume.
func (w *world) setOrigin(dir, origin string) {
	api := w.api.CoreV1().PersistentVolumes()
	pv, err := api.Get(w.t.Context(), volumedir.VolumeOf(filepath.Base(dir)), metav1.GetOptions{})
	must(w.t, err)
	volumedir.SetOrigin(pv, origin)
	_, err = api.Update(w.t.Context(), pv, metav1.UpdateOptions{})
	must(w.t, err)
}

// sweepYoungTrash makes one pass over the trash of a node, in which no entry is old enough to expire.
func (w *world) sweepYoungTrash(node string) {
	must(w.t, w.machines[node].Sweeper(time.Hour).Sweep(w.t.Context()))
}

func (w *world) expectReasonsInTrash(node string, want ...volumedir.Reason) {
	w.t.Helper()
	entries, err := volumedir.At(w.machines[node].Paths.LocalStorage).Trash().List()
	must(w.t, err)
	var got []volumedir.Reason
	for _, e := range entries {
		got = append(got, e.Reason)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("the trash of %s contains %v, want %v", node, got, want)
	}
}

func TestSupersededEntryMakesRoomForNewStandbyCopy(t *testing.T) {
	w := newWorld(t)
	w.mountBtrfs()
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "data")
	w.crowdTrash("server")
	w.sweepYoungTrash("server") // no copy needs the space yet
	w.expectReasonsInTrash("server", volumedir.ClaimDeleted, volumedir.VolumeMoved)

	w.annotate("shop/data", standby.Manual)
	w.copyToStandby()
	w.expectReasonsInTrash("server", volumedir.ClaimDeleted)
}

func TestSupersededEntryGoesBeforeStandbyCopiesPause(t *testing.T) {
	t.Parallel()
	for _, node := range []string{"agent", "server"} {
		t.Run(node, func(t *testing.T) {
			w, _ := newPairWorld(t, "data")
			w.crowdTrash(node)
			w.setDown("agent", true) // no server can confirm the better copy
			w.sweepYoungTrash(node)
			w.expectReasonsInTrash(node, volumedir.ClaimDeleted, volumedir.VolumeMoved)

			w.setDown("agent", false)
			w.sweepYoungTrash(node)
			w.expectReasonsInTrash(node, volumedir.ClaimDeleted)
		})
	}
}
