package disk

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/moby/sys/mountinfo"
)

func TestDatasetsOfZFSShareTheirPool(t *testing.T) {
	t.Parallel()
	data := devicesBeneath(linkOf(&mountinfo.Info{FSType: "zfs", Source: "rpool/ROOT/debian", Minor: 30}))
	for source, want := range map[string]bool{"rpool/backups": true, "rpool": true, "rpool@monday": true, "rpool2/backups": false, "tank/rpool": false} {
		devices := devicesBeneath(linkOf(&mountinfo.Info{FSType: "zfs", Source: source, Minor: 31}))
		if got := slices.Equal(devices, data); got != want {
			t.Errorf("%s is on %v, and the data on %v", source, devices, data)
		}
	}
}

func TestLogicalVolumeAndPartitionShareTheirDisk(t *testing.T) {
	t.Parallel()
	sys := t.TempDir()
	for _, dir := range []string{"sda/sda1/partition", "sda/sda2/partition", "sdb/sdb1/partition", "dm-0/slaves"} {
		if err := os.MkdirAll(filepath.Join(sys, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("../../sda/sda2", sys+"/dm-0/slaves/sda2"); err != nil {
		t.Fatal(err)
	}
	for device, want := range map[string]string{"sda/sda1": "sda", "dm-0": "sda", "sdb/sdb1": "sdb"} {
		if got := devicesBeneath(filepath.Join(sys, device)); filepath.Base(got[0].Path) != want {
			t.Errorf("%s is on %v, want %s", device, got, want)
		}
	}
}
