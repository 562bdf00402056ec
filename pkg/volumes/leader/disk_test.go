package leader

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

// diskSize has room for one of restic's packs, but not for two.
const diskSize = 24 << 20

func mountDisk(t *testing.T, dir string) {
	need.Privileges(t)
	must(t, os.MkdirAll(dir, 0o700), unix.Mount("none", dir, "tmpfs", 0, fmt.Sprint("size=", diskSize)))
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
}

// writeRandom writes a file of a size, or as much of it as fits.
func writeRandom(file string, size int64) {
	if f, err := os.Create(file); err == nil {
		_, _ = io.CopyN(f, rand.Reader, size)
		_ = f.Close()
	}
}

func TestRestoreWritesNothingIntoBareMountPoint(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "orders")
	w.backUp("set", 1)
	mountPoint := filepath.Dir(dir)
	storage := volumedir.At(mountPoint)
	must(t, storage.SetDiskRecord(volumedir.DiskRecord{MountPoint: mountPoint}))
	must(t, os.Rename(mountPoint, mountPoint+"-unmounted"))
	must(t, os.Mkdir(mountPoint, 0o700))

	err := w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err
	expectError(t, err, "rm "+storage.DiskRecordFile())
	expectFiles(t, mountPoint+"/*", 0)

	must(t, os.Remove(storage.DiskRecordFile()))
	w.restoreSet("set")
	w.expect("data", "agent", "orders")
}

func TestVolumeOnReadOnlyDiskIsUnwritable(t *testing.T) {
	w := newWorld(t)
	storage := w.machines["agent"].Paths.LocalStorage
	mountDisk(t, storage)
	w.provision("data", "agent", "orders")
	for _, flags := range []uintptr{0, unix.MS_RDONLY} {
		list, err := w.List(t.Context(), config.Snapshots{})
		must(t, err, unix.Mount("", storage, "", unix.MS_REMOUNT|flags, ""))
		if w.Measure(t.Context(), list); list[0].Unwritable != (flags == unix.MS_RDONLY) {
			t.Errorf("with the mount flags %d: %+v", flags, list[0])
		}
	}
}
