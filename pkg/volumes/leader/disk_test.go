package leader

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// diskSize has room for one of restic's packs, but not for two.
const diskSize = 24 << 20

func mountDisk(t *testing.T, dir string) {
	if os.Geteuid() != 0 {
		t.Skip("only root can mount a disk")
	}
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
