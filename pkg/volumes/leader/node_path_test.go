package leader

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

// pathOnDisk returns a path that does not exist yet.
func pathOnDisk(t *testing.T) string {
	dir := t.TempDir()
	if disk.IsVolatile(dir) {
		need.Missing(t, "needs a temporary directory on a disk: set GOTMPDIR")
	}
	return filepath.Join(dir, "second")
}

func expectNodePath(t *testing.T, path, want string) {
	t.Helper()
	if got := volumedir.NodePathOf(path); got != want {
		t.Fatalf("the volume is in %s, want the node path %q", path, want)
	}
}

func TestVolumeMovesToAnotherDirectoryOfItsNode(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	second := pathOnDisk(t)
	first := w.provision("data", "agent", "old")
	expectError(t, w.MoveInto(t.Context(), "shop/data", "", second, nil).Err, "has no directory "+second)
	expectFiles(t, second, 0)
	w.expect("data", "agent", "old")

	must(t, os.Mkdir(second, 0o750), w.MoveInto(t.Context(), "shop/data", "", second, nil).Err)
	dir := w.expect("data", "agent", "old")
	expectNodePath(t, dir, second)
	expectFiles(t, first, 0)
	expectFiles(t, filepath.Dir(first)+"/.trash/*/data/file", 1)
	for path, want := range map[string]os.FileMode{second: 0o750, filepath.Dir(dir): 0o700} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: got %v, %v, want the mode %v", path, info, err, want)
		}
	}

	must(t, os.Symlink(second, second+".link"))
	for other, refusal := range map[string]string{second + ".link": "has volumes already", filepath.Dir(first): "has volumes already", "/proc": "is in memory"} {
		expectError(t, w.MoveInto(t.Context(), "shop/data", "", other, nil).Err, refusal)
		expectNodePath(t, w.expect("data", "agent", "old"), second)
	}

	w.backUp("first", 1)
	w.write(dir, "new")
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	expectNodePath(t, w.expect("data", "agent", "old"), second)
	expectFiles(t, filepath.Dir(dir)+"/.trash/*/data/file", 1)
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data"}, nil).Err)
	expectNodePath(t, w.expect("data", "agent", "new"), second)

	must(t, w.MoveInto(t.Context(), "shop/data", "", volumedir.DefaultDir, nil).Err)
	expectNodePath(t, w.expect("data", "agent", "new"), "")
	expectFiles(t, dir, 0)
}

func TestRestoreWithoutTheDirectoryOffersTheDefaultOne(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	second := pathOnDisk(t)
	w.provision("data", "agent", "saved")
	must(t, os.Mkdir(second, 0o755), w.MoveInto(t.Context(), "shop/data", "", second, nil).Err)
	w.backUp("first", 1)
	w.write(w.expect("data", "agent", "saved"), "newer")
	must(t, os.Rename(second, second+".away"))

	request := planning.RestoreRequest{Claim: "shop/data"}
	expectError(t, w.Restore(t.Context(), request, nil).Err, "--dir default")
	expectFiles(t, second, 0)
	request.Dir = volumedir.DefaultDir
	must(t, w.Restore(t.Context(), request, nil).Err)
	expectNodePath(t, w.expect("data", "agent", "saved"), "")
	expectFiles(t, second, 0)
	expectFiles(t, second+".away/*/pvc-*/file", 1)
}
