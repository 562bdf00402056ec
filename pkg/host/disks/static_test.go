package disks

import (
	"context"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/tests/need"
)

func mountedExt4(t *testing.T) string {
	need.Programs(t, "mkfs.ext4", "fsfreeze")
	return mounted(t, "truncate -s 16M $D.img; mkfs.ext4 -q $D.img; mount -o loop $D.img $D")
}

// whileFrozen runs a function while the file system of a directory is frozen.
func whileFrozen(t *testing.T, dir string, f func()) {
	shell(t, dir, "fsfreeze --freeze $D")
	defer shell(t, dir, "fsfreeze --unfreeze $D")
	f()
}

func TestStaticVolumeIsWatchedAndGetsNoFile(t *testing.T) {
	dir := mountedExt4(t)
	await := watching(t, Dir{Path: dir, Role: Static})
	await()
	whileFrozen(t, dir, func() { await("disk-unresponsive " + dir) })
	await()
	shell(t, dir, `test "$(ls -A $D)" = lost+found; cat /dev/zero >$D/all || sync $D/all`)
	await("disk-low " + dir)
	shell(t, dir, "mount -o remount,ro $D")
	await()
}

func TestStaticVolumeIsWatchedForADayWithoutContainers(t *testing.T) {
	used := []string{"/mnt/photos"}
	s := staticVolumes{used: map[string]time.Time{}, find: func(context.Context, config.Paths) ([]string, error) { return used, nil }}
	now := time.Now()
	for i, want := range []int{1, 1, 0} {
		if got := s.dirs(t.Context(), config.Paths{}, now); len(got) != want {
			t.Errorf("pass %d has %v", i, got)
		}
		used = nil
		now = now.Add(13 * time.Hour)
	}
}

func TestFrozenDiskStopsOnlyCommandsThatWrite(t *testing.T) {
	dir := mountedExt4(t)
	dirs := []string{t.TempDir() + "/missing", dir}
	if err := ReachForWrite(t.Context(), dirs, time.Minute); err != nil {
		t.Error(err)
	}
	whileFrozen(t, dir, func() {
		if err := Reach(t.Context(), dirs, time.Minute); err != nil {
			t.Error(err)
		}
		if err := ReachForWrite(t.Context(), dirs, time.Second); ConditionOf(err) != Unresponsive {
			t.Errorf("a writer got %v", err)
		}
	})
}
