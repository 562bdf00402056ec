package leader

import (
	"os"
	"path/filepath"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
)

func TestVolumeFollowsDataDirectoryOnlyWithAllItsData(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	w.lead(fencing.Epoch{})
	current := w.provision("data", "agent", "copied")
	former := filepath.Join(t.TempDir(), filepath.Base(current))
	must(t, os.CopyFS(former, os.DirFS(current)))
	w.write(former, "written since")
	all, err := w.Volumes(ctx)
	must(t, err)
	all[0].PV.Spec.Local.Path = former
	_, err = w.api.CoreV1().PersistentVolumes().Update(ctx, all[0].PV, metav1.UpdateOptions{})
	must(t, err)
	follow := func() error {
		err := newController(w.Cluster, w.dir, fencing.Epoch{}).follow(ctx, map[string]string{"agent": filepath.Dir(current)})
		w.settle()
		return err
	}

	expectError(t, follow(), "its data is still in "+former)
	w.write(current, "written since")
	expectError(t, follow(), "is being rebound")
	must(t, follow())
	w.expect("data", "agent", "written since")
	expectContent(t, former+"/file", "written since")
	w.backUp("first", 1)
}
