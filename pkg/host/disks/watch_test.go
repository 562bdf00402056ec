package disks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/tests/need"
)

func shell(t *testing.T, dir, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-euc", "D=$1; "+script, "sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// mounted returns a directory on which a script has mounted a file system. Scripts know it as $D.
func mounted(t *testing.T, script string) string {
	t.Helper()
	need.Privileges(t)
	dir := filepath.Join(t.TempDir(), "disk")
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	shell(t, dir, "mkdir $D; "+script)
	return dir
}

const inMemory = "mount -t tmpfs -o size=10M,nr_inodes=200 test $D"

// watching returns a function that makes passes until the problems have each text, and there are no more.
func watching(t *testing.T, dirs ...Dir) (await func(texts ...string)) {
	tracker := health.NewTracker("disks")
	w := &watcher{patience: 2 * time.Second, writePatience: 2 * time.Second}
	now := time.Now()
	return func(texts ...string) {
		t.Helper()
		err := poll.Until(tracker.Context(t.Context()), time.Minute, func(ctx context.Context) error {
			now = now.Add(checkEvery)
			w.pass(ctx, config.Config{DataDir: dirs[0].Path}, dirs, now)
			w.tasks.Wait()
			got := textOf(tracker.Problems())
			for _, text := range texts {
				if !strings.Contains(got, text) {
					return fmt.Errorf("%q lacks %q", got, text)
				}
			}
			if len(tracker.Problems()) > len(texts) {
				return errors.New(got)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestFullDiskNamesWhatFillsIt(t *testing.T) {
	dir := mounted(t, inMemory)
	await := watching(t, Dir{Path: dir, Role: Data}, Dir{Path: dir + "/storage", Role: Data})
	await()
	shell(t, dir, `cd $D; S=$D/agent/containerd; mkdir -p storage/.trash storage/pvc-1 storage/pvc-2 $S/1 $S/2 $S/work rootfs
		fallocate -l 4M storage/.trash/old; fallocate -l 2M storage/pvc-1/db; fallocate -l 512K $S/1/layer
		ln storage/pvc-1/db storage/pvc-1/link; ln -s ../.trash storage/pvc-1/up; mount --bind storage/pvc-1 storage/pvc-2
		mount -t overlay -o lowerdir=$S/1,upperdir=$S/2,workdir=$S/work test rootfs; fallocate -l 3M rootfs/cache`)
	await("used by the trash of volumes (4.0 MiB), containers' own files (3.0 MiB), volumes (2.0 MiB), images and ended containers (512 KiB) |")
	shell(t, dir, "rm $D/storage/.trash/old; cd $D/storage/pvc-1; touch $(seq 200) || true")
	await("in memory is running out of inodes: 0 of 200 are free; used by volumes (1")
}

func TestFullDiskNamesTheLargestVolumeOrTheHost(t *testing.T) {
	dir := mounted(t, inMemory)
	await := watching(t, Dir{Path: dir, Role: Data})
	shell(t, dir, `cd $D; mkdir -p storage/pvc-1_shop_large storage/pvc-2_shop_many storage/foreign
		fallocate -l 3M storage/pvc-1_shop_large/db; fallocate -l 1M storage/pvc-2_shop_many/db; fallocate -l 5500K storage/foreign/download`)
	await("used by other files, as of the host or a hostPath (5.4 MiB), volumes (4.0 MiB, of which shop/large has 3.0 MiB) |")
	shell(t, dir, "rm $D/storage/foreign/download; cd $D/storage/pvc-2_shop_many; touch $(seq 185)")
	await("of which shop/many has 187)")
}

func TestBackupDiskIsCountedOnceAndNeverWritten(t *testing.T) {
	dir := mounted(t, inMemory+"; fallocate -l 9500K $D/backup")
	await := watching(t, Dir{Path: dir, Role: Backups})
	await("used by other files of kelp (9.3 MiB) |")
	shell(t, dir, `test "$(ls -A $D)" = backup; mkdir $D/storage; mv $D/backup $D/storage`)
	await("used by other files of kelp (9.3 MiB) |")
}

func TestHangingMountStaysReportedAndHidesNoOtherDisk(t *testing.T) {
	data := mounted(t, inMemory)
	nas := mounted(t, inMemory+"; fallocate -l 10M $D/backup")
	await := watching(t, Dir{Path: data, Role: Data}, Dir{Path: nas, Role: Backups}, Dir{Path: nas + "/below"})
	await("disk-low " + nas)
	server, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		need.Missing(t, "needs FUSE: %v", err)
	}
	defer server.Close()
	if err := unix.Mount("nas", nas, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", server.Fd())); err != nil {
		t.Fatal(err)
	}
	await("disk-unresponsive "+nas, "disk-low "+nas)
	shell(t, data, "mount -o remount,ro $D")
	await("disk-unresponsive "+nas, "disk-low "+nas, "disk-read-only "+data)
	server.Close()
	shell(t, nas, "umount -cl $D; rm $D/backup")
	await("disk-read-only " + data)
}

func TestWriteTellsFullFrozenAndDeadDisksApart(t *testing.T) {
	full := mounted(t, inMemory+"; fallocate -l 10M $D/all")
	if err := disk.CheckWrite(t.Context(), full, time.Hour); ConditionOf(err) != Full {
		t.Errorf("on a full disk: %v", err)
	}
	need.Programs(t, "mkfs.btrfs", "fsfreeze", "losetup")
	dir := mounted(t, "truncate -s 300M $D.img; mkfs.btrfs -q $D.img; mount -o loop $D.img $D; btrfs subvolume create $D/storage")
	b, err := ReadBtrfs(dir)
	if err != nil || b.MetadataFree <= 0 || b.MetadataFree >= b.MetadataSize || b.Unallocated < 100<<20 || b.Unallocated >= 300<<20 {
		t.Errorf("a new btrfs has %+v: %v", b, err)
	}
	await := watching(t, Dir{Path: dir, Role: Data}, Dir{Path: dir + "/storage", Role: Data})
	await()
	shell(t, dir, "fsfreeze -f $D")
	defer shell(t, dir, "fsfreeze -u $D || true")
	await("disk-unresponsive " + dir + ":")
	shell(t, dir, "fsfreeze -u $D")
	await()
	shell(t, dir, "truncate -s 0 $D.img; losetup -c $(findmnt -no SOURCE $D)")
	await("disk-read-only "+dir+":", "btrfs has counted errors on /dev/loop")
}
