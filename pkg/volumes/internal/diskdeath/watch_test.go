package diskdeath

import (
	"context"
	"testing"

	"golang.org/x/sys/unix"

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
	thrice := func(c check) []check { return []check{c, c, c} }
	aborted := func(reason unix.Errno, newErrors uint64) []check {
		return thrice(check{condition: disks.ReadOnly, aborted: true, reason: reason, newErrors: newErrors})
	}
	lacksSpace := check{condition: disks.Failing, lacksSpace: true}
	vanished := thrice(check{condition: disks.ReadOnly, vanished: true})
	for name, c := range map[string]struct {
		dead   bool
		checks []check
	}{
		"errors":              {true, []check{fails, hangs, fails, fails}},
		"too few":             {false, []check{fails, fails, works, fails}},
		"a hang":              {false, []check{fails, hangs, hangs, hangs}},
		"a mirror hides them": {false, []check{works, works, works}},
		"a repair":            {false, []check{fails, fails, fails, works}},

		"an abort after errors that btrfs does not count": {true, aborted(unix.EIO, 0)},
		"an abort that the log no longer has":             {true, aborted(0, 9)},
		"an abort without any evidence":                   {false, aborted(0, 0)},
		"an abort for lack of space":                      {false, aborted(unix.ENOSPC, 9)},
		"an I/O error after such an abort":                {false, thrice(check{condition: disks.Failing, aborted: true, reason: unix.ENOSPC})},
		"an abort after a bug":                            {false, aborted(unix.EUCLEAN, 0)},
		"an abort after the loop file could not grow":     {false, append([]check{lacksSpace}, aborted(unix.EIO, 9)...)},
		"a remount of a mirror with errors":               {false, thrice(check{condition: disks.ReadOnly, newErrors: 9})},
		"a device that has vanished":                      {true, vanished},
		"a device that vanishes after a lack of space":    {true, append([]check{lacksSpace}, vanished...)},
		"a device that waits for its paths":               {false, thrice(check{condition: disks.Unresponsive, vanished: true})},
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
	// The device stays, and fails all requests beyond its first megabyte.
	const kill = `truncate -s 1M outer/disk; losetup -c "$(findmnt -no SOURCE --mountpoint storage)"` + write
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
			if c.then != "" {
				return // only a watch that has seen the lack of space knows of it
			}
			if aborted := hasAborted(t.Context(), w.Dir); aborted != c.dead {
				t.Errorf("btrfs has aborted: %t", aborted)
			}
			if reason := reasonForAbort(kernelLog(), w.layout.names); c.dead && reason != unix.EIO {
				t.Errorf("the log of the kernel gives the reason %d for %v", reason, w.layout.names)
			}
			// For a new watch, the counters do not grow, as with the media errors of NVMe.
			restarted := Watch{Dir: w.Dir}
			for range 2 * deadAfter {
				restarted.Look(t.Context())
			}
			if s := restarted.State(); s.Dead() != c.dead {
				t.Errorf("after a restart, the state is %+v", s)
			}
		})
	}
}
