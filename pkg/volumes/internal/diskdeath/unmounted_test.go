package diskdeath

import (
	"errors"
	"os"
	"testing"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

const (
	volumeName = "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_data"
	// addVolume creates the volume with its marker.
	addVolume = "mkdir -m 777 storage/" + volumeName + "; touch storage/pvc-01234567-89ab-cdef-0123-456789abcdef.volume"
	// loseDevice leaves the loop device without blocks, as the kernel leaves an NVMe disk that it has lost.
	loseDevice = `device=$(findmnt -fno SOURCE --mountpoint pod)
		until [ "$(blockdev --getsize64 "$device")" = 0 ]; do truncate -cs 0 disk; losetup -c "$device"; done`
)

// node has a volume on a disk of its own. The directory "pod" keeps that disk in use.
type node struct {
	t     *testing.T
	dir   string
	watch *Watch
}

// newNode runs a script, and then formats and mounts the disk.
func newNode(t *testing.T, mkfs, before string) *node {
	need.Privileges(t)
	need.Programs(t, mkfs, "losetup")
	n := &node{t: t, dir: t.TempDir()}
	n.shell("mkdir storage pod")
	n.shell(before)
	t.Cleanup(func() { n.shell("umount -l storage || true; umount -l pod || true") })
	n.shell("truncate -s 200M disk; " + mkfs + " -q disk; mount -o loop disk storage; mount --bind storage pod; " + addVolume + "; sync -f storage")
	n.restart()
	if err := n.watch.storage().Mark(volumeName); err != nil {
		t.Fatal(err)
	}
	n.expect("")
	return n
}

func (n *node) shell(script string) { n.t.Helper(); shellIn(n.t, n.dir, script) }

func (n *node) restart() { n.watch = &Watch{Dir: n.dir + "/storage"} }

// expect looks often enough for each decision.
func (n *node) expect(want health.Code) {
	n.t.Helper()
	for range deadAfter + vanishLooks {
		n.watch.Look(n.t.Context())
	}
	p, _ := errors.AsType[health.Problem](n.watch.Problem())
	if p.Code != want || n.watch.State().Dead() != (want == health.VolumeDiskDead) {
		n.t.Fatalf("the problem is %q, want %q: %s; the state is %+v", p.Code, want, p.Cause, n.watch.State())
	}
}

func (n *node) expectBareMountPoint() {
	n.t.Helper()
	if found, err := os.ReadDir(n.watch.Dir); err != nil || len(found) > 0 {
		n.t.Errorf("the bare mount point has %v: %v", found, err)
	}
}

func TestDiskThatVanishesWithItsMountIsDeadUntilAnotherIsMounted(t *testing.T) {
	t.Parallel()
	for _, mkfs := range []string{"mkfs.btrfs", "mkfs.ext4"} {
		t.Run(mkfs, func(t *testing.T) {
			n := newNode(t, mkfs, "")
			n.shell(loseDevice + "; umount storage")
			n.expect(health.VolumeDiskDead)
			n.restart()
			n.expect(health.VolumeDiskDead)
			n.expectBareMountPoint()
			if n.watch.storage().CheckDevice() == nil {
				t.Error("new volumes may use the bare mount point")
			}
			n.shell("mount -t tmpfs new storage")
			n.expect("")
			if err := n.watch.storage().CheckDevice(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestDiskThatVanishesBeneathItsMountIsDead(t *testing.T) {
	t.Parallel()
	n := newNode(t, "mkfs.ext4", "")
	n.shell(loseDevice)
	n.expect(health.VolumeDiskDead)
}

func TestDiskMayVanishJustAfterItsMount(t *testing.T) {
	t.Parallel()
	n := newNode(t, "mkfs.ext4", "")
	n.shell("umount storage")
	n.watch.Look(t.Context())
	n.shell(loseDevice)
	n.expect(health.VolumeDiskDead)
}

func TestDiskThatPersonUnmountsIsOnlyMissing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ unmount, later string }{
		"pods still use it":     {"umount storage", ""},
		"its file is detached":  {"umount storage pod", ""},
		"it is unplugged later": {"umount storage", loseDevice},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, "mkfs.ext4", "")
			n.shell(c.unmount)
			n.expect(health.VolumeDiskMissing)
			n.shell(c.later)
			n.expect(health.VolumeDiskMissing)
			n.restart()
			n.expect(health.VolumeDiskMissing)
			n.expectBareMountPoint()
			n.shell("mount -t tmpfs new storage")
			n.expect("")
		})
	}
}

func TestNodeCanGoOnWithoutItsDisk(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ fault, then string }{
		"a volume is restored after its death":   {loseDevice + "; umount storage", addVolume},
		"the volumes were copied from the disk":  {"umount storage", addVolume},
		"the claims were deleted with their PVs": {"umount storage", "rm agent/volumes/" + volumeName},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, "mkfs.ext4", "")
			n.shell(c.fault)
			n.watch.Look(t.Context())
			n.shell(c.then)
			n.expect("")
			if r := volumedir.At(n.watch.Dir).DiskRecord(); r.MountPoint != "" {
				t.Errorf("the record is %+v", r)
			}
		})
	}
}

func TestOldVolumeBeneathMountDoesNotHideDeath(t *testing.T) {
	t.Parallel()
	n := newNode(t, "mkfs.ext4", addVolume)
	n.shell(loseDevice + "; umount storage")
	n.expect(health.VolumeDiskDead)
}

func TestMirrorThatLosesOneDeviceIsNotDead(t *testing.T) {
	t.Parallel()
	n := newNode(t, "mkfs.btrfs", "")
	n.shell(`umount storage pod; truncate -s 300M first second
		one=$(losetup -f --show first); two=$(losetup -f --show second); trap 'losetup -d $one $two' EXIT
		mkfs.btrfs -qf -d raid1 -m raid1 $one $two; mount -o device=$two $one storage; mount --bind storage pod`)
	n.restart()
	n.expect("")
	if len(n.watch.layout.media) != 2 {
		t.Fatalf("the media are %s", n.watch.layout.media)
	}
	n.shell(`truncate -cs 0 first; losetup -c "$(losetup -nO NAME -j first)"`)
	n.expect("")
}
