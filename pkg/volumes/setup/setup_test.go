package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const ext4 = "ext2/ext3" // as stat names it

func allSteps(r *run) []step { return slices.Concat(r.copySteps(), r.switchSteps(), r.finishSteps()) }

// The tests of this package do not run in parallel: each comparison has a copy of all mounts.
func TestRepetitionFinishesAfterEachStep(t *testing.T) {
	for taken := range len(allSteps(nil)) {
		for i, how := range []string{"killed", "rebooted"} {
			if testing.Short() && (taken/2+i)%2 == 0 {
				continue
			}
			t.Run(fmt.Sprint(how, " after ", taken), func(t *testing.T) {
				h := newHost(t)
				request := inFile
				if (taken+i)%2 == 1 {
					request = Request{Disk: h.spareDisk()}
				}
				h.start(request, func(r *run) []step { return allSteps(r)[:taken] }).close()
				if how == "rebooted" {
					h.reboot()
				}
				if taken < len(new(run).copySteps()) {
					h.expectRows(ext4)
				} else if _, err := h.storage().Inventory(); err == nil || h.write() {
					t.Fatal("during the switch, the node lists its volumes or starts a pod")
				}
				must(t, h.setUp(request))
				h.expectDone()
			})
		}
	}
}

func TestRefusalsChangeNothing(t *testing.T) {
	h := newHost(t)
	device := h.spareDisk()
	onDisk := Request{Disk: device}
	for _, c := range []struct {
		request            Request
		prepare, end, want string
	}{
		{want: "either a spare disk or a file"},
		{request: Request{Size: 335 << 20}, want: "must stay free"},
		{request: Request{Size: 100 << 20}, want: "too small"},
		{request: Request{Disk: h.Fstab}, want: "not a block device"},
		{inFile, `echo data >"$2.img"`, `grep data "$2.img"; rm "$2.img"`, "may contain volumes"},
		{inFile, `mkdir -p x; mount --bind "$2/.trash" x`, `umount x`, "is mounted at"},
		{inFile, `mount -t tmpfs none "$2/.trash"`, `umount "$2/.trash"`, "a file system is mounted"},
		{inFile, `mount -t tmpfs none "$2"`, `umount "$2"`, "mount point of another disk"},
		{inFile, `printf '%s\n' "/dev/gone $PWD/data\\040dir/storage/ xfs" >fstab`, `rm fstab`, "is not mounted"},
		{onDisk, `mkfs.btrfs -q "$1"`, `wipefs -a "$1" | grep btrfs`, "signature of btrfs"},
		{onDisk, `printf '\125\252' | dd of="$1" bs=1 seek=510`, `wipefs -af "$1" | grep dos`, "signature of dos"},
		{onDisk, `losetup --find --show "$1" >loop`, `losetup --detach "$(cat loop)"`, "behind a loop device"},
		{onDisk, `mkfs.ext4 -q "$1"; mount "$1" x`, `umount x; wipefs -af "$1" | grep ext4`, "is in use"},
	} {
		h.shell(c.prepare, device, h.Storage)
		err := h.setUp(c.request)
		h.shell(c.end, device, h.Storage)
		h.expectError(err, c.want)
	}
	plan, err := h.Plan(t.Context(), onDisk)
	must(t, err)
	open, err := os.Open(device) // while the question waits
	must(t, err)
	_, err = plan.Run(t.Context(), nil)
	must(t, open.Close())
	h.expectError(err, "has it open")
	if left := h.shell(`ls "data dir" | xargs`); left != "agent storage" {
		t.Errorf("the data directory has %s", left)
	}
}

func TestDiskThatWasFormattedSinceInterruptionIsRefused(t *testing.T) {
	h := newHost(t)
	request := Request{Disk: h.spareDisk()}
	h.start(request, func(r *run) []step { return []step{r.recordIntent, r.format} }).close()
	h.shell(`mkfs.btrfs -qf "$1"`, request.Disk)
	h.expectError(h.setUp(request), "signature of btrfs")
	must(t, h.setUp(inFile))
	h.shell(`wipefs "$1" | grep btrfs`, request.Disk)
}

func TestFailureLeavesPodsWithOldDirectory(t *testing.T) {
	h := newHost(t)
	for _, c := range []struct{ at, script, want string }{
		{"comparing", `echo txet >"$1.new/mount/$2/file"`, "the copy differs"},
		{"comparing", `touch "$1/$2/file"`, "it has changed"},
		{"copying the rest", "", "canceled"},
		{"mounting", `truncate -s 0 "$1.img"`, "missing or damaged"},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		plan, err := h.Plan(ctx, inFile)
		must(t, err)
		_, err = plan.Run(ctx, func(u progress.Update) {
			switch {
			case !strings.HasPrefix(u.Step, c.at):
			case c.script == "":
				cancel()
			default:
				h.shell(c.script, h.Storage, volume)
			}
		})
		cancel()
		h.expectError(err, c.want)
		h.reboot()
		h.expectRows(ext4)
	}
	must(t, h.setUp(inFile))
	h.expectDone()
}

func TestSwitchIsNotUndoneWithoutOldDirectory(t *testing.T) {
	h := newHost(t)
	h.start(inFile, func(r *run) []step { return append(r.copySteps(), r.moveOld) }).close()
	h.reboot()
	h.shell(`rm -r "$1.old"; mkdir "$1"; mv "$1.img" unplugged`, h.Storage)
	h.expectError(h.setUp(inFile), "the old directory is gone")
	h.shell(`mv unplugged "$1.img"`, h.Storage)
	must(t, h.setUp(inFile))
	h.expectRows("btrfs")
}

func TestSetupWaitsForJobAndExcludesOthers(t *testing.T) {
	h := newHost(t)
	endJob, err := h.storage().Use()
	must(t, err)
	plan, err := h.Plan(t.Context(), inFile)
	must(t, err)
	waited := false
	_, err = plan.Run(t.Context(), func(u progress.Update) {
		if !strings.HasPrefix(u.Step, "waiting") {
			return
		}
		waited = true
		if _, err := h.storage().Use(); !errors.Is(err, volumedir.ErrSetup) {
			t.Errorf("another job got %v", err)
		}
		h.expectError(h.setUp(inFile), "another kelp volume setup")
		h.expectRows(ext4)
		h.shell(`cd "$1/.trash"; mv aaaaaaaaaa bbbbbbbbbb`, h.Storage)
		endJob()
	})
	if err != nil || !waited {
		t.Fatalf("the setup has not waited: %v", err)
	}
	h.expectDone()
}

func TestLinkToAnotherDiskIsReplaced(t *testing.T) {
	h := newHost(t)
	h.reboot()
	h.shell(`mkdir other; mount -t tmpfs none other; cp -a "$1/." other; rm -r "$1"; ln -s "$PWD/other" "$1"`, h.Storage)
	h.expectRows("tmpfs")
	must(t, h.setUp(inFile))
	h.expectDone()
}

func TestMachineWithoutDataKeepsNoOldDirectory(t *testing.T) {
	h := newHost(t)
	h.Storage = h.root + "/new/storage"
	must(t, h.setUp(inFile))
	if got := h.shell(`ls new | xargs; stat -c %a new/*`); got != "storage storage.img\n700\n600" {
		t.Errorf("the data directory has %q", got)
	}
}

func TestCardIsFoundBeneathOtherDevices(t *testing.T) {
	sys := t.TempDir()
	for name, beneath := range map[string]string{"dm-0": "mmcblk0/mmcblk0p2", "dm-1": "sda/sda1"} {
		must(t, os.MkdirAll(filepath.Join(sys, beneath), 0o700), os.MkdirAll(filepath.Join(sys, name, "slaves"), 0o700))
		must(t, os.Symlink("../../"+beneath, filepath.Join(sys, name, "slaves", "device")))
		if got := isCard(filepath.Join(sys, name)); got != (name == "dm-0") {
			t.Errorf("a device on %s is a card: %t", beneath, got)
		}
	}
}
