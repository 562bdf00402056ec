package diskdeath

import (
	"context"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/tests/need"
)

func TestOnlyRepeatedErrorsAreDeath(t *testing.T) {
	t.Parallel()
	fails := check{condition: disks.Failing}
	hangs := check{condition: disks.Unresponsive, newErrors: 9}
	works := check{condition: disks.Working, newErrors: 9}
	for name, c := range map[string]struct {
		dead   bool
		checks []check
	}{
		"errors":              {true, []check{fails, hangs, fails, fails}},
		"too few":             {false, []check{fails, fails, works, fails}},
		"a hang":              {false, []check{fails, hangs, hangs, hangs}},
		"a mirror hides them": {false, []check{works, works, works}},
		"a repair":            {false, []check{fails, fails, fails, works}},
	} {
		var s State
		for _, next := range c.checks {
			s = s.after(next)
		}
		if s.Dead() != c.dead {
			t.Errorf("%s: the state is %+v", name, s)
		}
	}
}

func TestRealFaultsOfBtrfsInFile(t *testing.T) {
	t.Parallel()
	need.Privileges(t)
	need.Programs(t, "mkfs.btrfs", "losetup")
	const write = `; dd if=/dev/zero of=storage/file bs=1M count=400 conv=fsync || true; sync -f storage || true`
	const kill = `truncate -s 0 outer/disk; losetup -c "$(findmnt -no SOURCE --mountpoint storage)"` + write
	for name, c := range map[string]struct {
		dead        bool
		fault, then string
	}{
		"dead":         {true, kill, ""},
		"full":         {false, "true" + write, ""},
		"read-only":    {false, "mount -o remount,ro storage", ""},
		"full beneath": {false, "mount -o remount,size=20M outer" + write, "mount -o remount,size=1G outer"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			shell := func(script string) {
				t.Helper()
				if _, err := child.Output(context.Background(), "sh", "-ec", `cd "$1"; `+script, "sh", dir); err != nil {
					t.Fatal(err)
				}
			}
			shell("mkdir outer storage; mount -t tmpfs -o size=1G tmpfs outer")
			defer shell("umount -l outer")
			shell("truncate -s 200M outer/disk; mkfs.btrfs -q outer/disk; mount -o loop outer/disk storage")
			defer shell("umount -l storage")
			w := Watch{Dir: dir + "/storage"}
			w.Look(t.Context())
			if atomicfile.Exists(w.Dir + "/" + disk.CheckFile) {
				t.Error("it has written to a disk that works")
			}
			shell(c.fault)
			w.Look(t.Context())
			shell(c.then)
			for range 2 * deadAfter {
				if !c.dead {
					w.Doubt()
				}
				w.Look(t.Context())
			}
			if s := w.State(); s.Dead() != c.dead || s.explained != (c.then != "") {
				t.Errorf("the state is %+v", s)
			}
		})
	}
}
