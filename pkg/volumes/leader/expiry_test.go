package leader

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// expectFate checks the reason that the list of the trash gives for an entry.
func (w *world) expectFate(id string, want volumedir.Why) {
	w.t.Helper()
	trash, err := w.ListTrash(w.t.Context())
	must(w.t, err)
	i := slices.IndexFunc(trash.Entries, func(d volumes.Deleted) bool { return d.ID == id })
	if i < 0 || trash.Entries[i].Fate.Why != want {
		w.t.Errorf("the trash has %+v, want %s with the reason %s", trash.Entries, id, want)
	}
}

func TestFormerStandbyCopyExpiresOnlyWhileVolumeIsWithinReach(t *testing.T) {
	deleteClaim := func(w *world, _ string) {
		w.setDown("agent", true)
		must(w.t, w.api.CoreV1().PersistentVolumeClaims("shop").Delete(w.t.Context(), "data", metav1.DeleteOptions{}))
	}
	deleteVolume := func(w *world, _ string) {
		all, err := w.api.CoreV1().PersistentVolumes().List(w.t.Context(), metav1.ListOptions{})
		must(w.t, err, w.api.CoreV1().PersistentVolumes().Delete(w.t.Context(), all.Items[0].Name, metav1.DeleteOptions{}))
	}
	for name, c := range map[string]struct {
		left int
		then func(w *world, dir string)
	}{
		"all works":         {0, func(*world, string) {}},
		"node is down":      {1, func(w *world, _ string) { w.setDown("agent", true) }},
		"volume is missing": {1, func(w *world, dir string) { must(w.t, os.RemoveAll(dir)) }},
		"disk has gone back": {1, func(w *world, _ string) {
			storage := w.machines["agent"].Paths.LocalStorage
			must(w.t, os.Rename(storage+"/.standby", storage+"/.gone"))
		}},
		"claim is being bound": {1, deleteVolume},
		"volume is retained":   {1, deleteClaim},
		"both are deleted":     {1, func(w *world, dir string) { deleteClaim(w, dir); deleteVolume(w, dir) }},
	} {
		t.Run(name, func(t *testing.T) {
			w, dir := newPairWorld(t, "data")
			w.annotate("shop/data", "")
			w.maintainPairs(fencing.Epoch{})
			w.expectInTrashOfServer(volumedir.StandbyEnded, "data")
			c.then(w, dir)

			endpoint := retention.ExpiryEndpoint{
				Connect:  func() (*volumes.Cluster, error) { return w.Cluster, nil },
				Identify: func(r *http.Request) string { return r.TLS.PeerCertificates[0].Subject.CommonName },
			}
			w.setIntercept(func(_ http.Handler, res http.ResponseWriter, req *http.Request) { endpoint.ServeHTTP(res, req) })
			server := w.machines["server"]
			server.Servers = func() ([]string, error) { return []string{"server"}, nil }
			must(t, server.Sweeper(0).Sweep(t.Context()))
			expectFiles(t, server.Paths.LocalStorage+"/.trash/*/data/file", c.left)
			diverged, err := volumedir.At(server.Paths.LocalStorage).Trash().ListDiverged()
			if err != nil || (len(diverged) > 0) != (name == "disk has gone back") {
				t.Errorf("the diverged copies are %+v: %v", diverged, err)
			}
		})
	}
}

func TestNewDiskAfterMoveToStandbyIsNoDivergence(t *testing.T) {
	w, _ := newPairWorld(t, "data")
	must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
	w.maintainPairs(fencing.Epoch{})
	w.expectInTrashOfServer(volumedir.StandbyEnded, "data")
	storage := w.machines["agent"].Paths.LocalStorage
	must(t, os.Rename(storage+"/.standby", storage+"/.gone"))
	entries, err := volumedir.At(w.machines["server"].Paths.LocalStorage).Trash().List()
	must(t, err)
	w.expectFate(entries[0].ID, volumedir.WhySuperseded)
}

func TestMovedCopyStaysIfItsTargetGoesBackToEarlierStay(t *testing.T) {
	w := newWorld(t)
	w.mountBtrfs()
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "old")
	goBack := btrfstest.Save(t, w.machines["agent"].Paths.LocalStorage)
	must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
	w.write(w.expect("data", "server", "old"), "new")
	must(t, w.Move(t.Context(), "shop/data", "agent", nil).Err)
	for _, m := range w.machines {
		entries, err := volumedir.At(m.Paths.LocalStorage).Trash().List()
		must(t, err)
		w.expectFate(entries[0].ID, volumedir.WhySuperseded)
	}
	goBack()
	must(t, w.machines["server"].Sweeper(0).Sweep(t.Context()))
	w.expectInTrashOfServer(volumedir.NodeLost, "new")
}

func TestSourceOfConversionStaysWhileVolumeIsMissing(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "data")
	e := volumedir.Entry{
		ID:        volumedir.NewID(),
		Origin:    volumedir.Origin{Claim: "shop/data", Reason: volumedir.Converted},
		Directory: filepath.Base(dir),
	}
	if !w.askAsAgent(e).Allowed {
		t.Error("the source may not expire although the volume exists")
	}
	must(t, os.RemoveAll(dir))
	if w.askAsAgent(e).Allowed {
		t.Error("the last copy may expire")
	}
}
