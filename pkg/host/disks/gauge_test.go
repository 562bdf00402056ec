package disks

import (
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

func TestGaugeCountsWhatBtrfsHasNotCommitted(t *testing.T) {
	need.Programs(t, "mkfs.btrfs")
	dir := mounted(t, "truncate -s 500M $D.img; mkfs.btrfs -q $D.img; mount -o loop,commit=300 $D.img $D")
	gauge := GaugeOf(dir)
	before, _, err := gauge.Read()
	if err != nil {
		t.Fatal(err)
	}
	for _, script := range []string{"head -c 50M /dev/zero >$D/file", "sync $D/file", "sync -f $D"} {
		shell(t, dir, script)
		now, _, err := gauge.Read()
		if lost := (before.Free - now.Free) >> 20; err != nil || lost < 45 || lost > 105 { // a write can count twice for a moment
			t.Errorf("after %s, the disk has lost %d MiB: %v", script, lost, err)
		}
	}
}
