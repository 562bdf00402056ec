package diskdeath

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

func shellIn(t *testing.T, dir, script string) {
	t.Helper()
	if _, err := child.Output(context.Background(), "sh", "-ec", `cd "$1"; `+script, "sh", dir); err != nil {
		t.Fatal(err)
	}
}

// sysfs has two disks, a LUKS mapping on the first, and a loop device. A removed device is only renamed,
// because sysfs does not reuse the numbers of its inodes.
const sysfs = `mkdir -p sda/slaves sdb/slaves dm-0/dm dm-0/slaves/sda1 loop0/loop
	for device in sda sdb dm-0 loop0; do echo 2048 >$device/size; done; echo /mnt/image >loop0/loop/backing_file`

func TestDiskHasVanishedWhenNoMediumIsLeft(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		vanished bool
		devices  []string
		change   string
	}{
		"nothing happens":                  {false, []string{"sda"}, ""},
		"it is unplugged":                  {true, []string{"sda"}, "mv sda gone"},
		"it returns under another name":    {true, []string{"sda"}, "mv sda sdc"},
		"a disk takes its name and number": {true, []string{"sda"}, "mv sda gone; cp -r gone sda"},
		"its card is removed":              {true, []string{"sda"}, "echo 0 >sda/size"},
		"another disk is unplugged":        {false, []string{"sda"}, "mv sdb gone"},
		"it is unplugged beneath LUKS":     {true, []string{"sda", "dm-0"}, "mv sda gone; rmdir dm-0/slaves/sda1"},
		"a person closes LUKS":             {false, []string{"sda", "dm-0"}, "mv dm-0 gone"},
		"a mirror loses one disk":          {false, []string{"sda", "sdb"}, "mv sda gone"},
		"a mirror loses both":              {true, []string{"sda", "sdb"}, "mkdir gone; mv sda sdb gone"},
		"it has no device":                 {false, []string{"0:31"}, ""},
		"an unmount detaches its file":     {false, []string{"loop0"}, "echo 0 >loop0/size; rm -r loop0/loop"},
		"its loop device gets another one": {false, []string{"loop0"}, "echo 0 >loop0/size; echo /other >loop0/loop/backing_file"},
		"its file loses all blocks":        {true, []string{"loop0"}, "echo 0 >loop0/size"},
		"the disk of its file vanishes":    {true, []string{"loop0"}, "mv sdb gone"},
	} {
		sys := t.TempDir()
		shellIn(t, sys, sysfs)
		var devices []disk.Device
		for _, device := range c.devices {
			devices = append(devices, disk.Device{Path: filepath.Join(sys, device)})
		}
		found := mediaAmong(devices)
		if c.devices[0] == "loop0" {
			found[0].LoopFile = "/mnt/image"
			found[0].beneath = mediaAmong([]disk.Device{{Path: sys + "/sdb"}})
		}
		shellIn(t, sys, c.change)
		if got := found.allVanished(); got != c.vanished {
			t.Errorf("%s: %s has vanished: %t", name, found, got)
		}
	}
}
