package setup

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// oldFstrim matches the versions before 2.38, which ignore X-fstrim.notrim.
var oldFstrim = regexp.MustCompile(`util-linux 2\.([12]\d|3[0-7])\b`)

// Describe returns what the plan does and costs, as lines for a person.
func (p Plan) Describe() []string {
	m := p.machine
	if p.Finishes {
		return []string{"An interrupted setup has copied and compared all data. This mounts that copy at " + m.Storage + "."}
	}
	first := "Create the file %s (%s), and format it."
	if p.Disk != "" {
		first = "Erase the disk %s (%s), and format it."
	}
	lines := []string{
		"This puts " + m.Storage + " on btrfs:",
		fmt.Sprintf("  1. "+first, p.Target(), printable.Size(p.size)),
		fmt.Sprintf("  2. Copy the volumes and the trash (%s) while their pods run.", printable.Size(p.used)),
		fmt.Sprintf("  3. Stop the pods that use them (now %d), copy the rest, and compare all data.", p.pods),
		fmt.Sprintf("  4. Mount the copy through %s, and let the pods start. The old data stays in %s.", m.Fstab, p.Old),
	}
	if p.pods > 0 {
		lines = append(lines, "A pod with restartPolicy Never does not start again, so let Jobs finish first.")
	}
	if p.Disk == "" {
		lines = append(lines, "btrfs in a file has a cost: a database runs at a much lower rate, and writes many times as much to the disk.")
	}
	return append(lines, "Give it three times the size of the volumes and standby copies that it will have.")
}

// Warnings returns what speaks against the plan on this machine.
func (p Plan) Warnings(ctx context.Context) (list []string) {
	if p.Finishes {
		return nil
	}
	device := p.device()
	if isCard(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(device), unix.Minor(device))) {
		list = append(list, p.Target()+" is on an SD card or eMMC, which the writes of btrfs wear out: use an SSD")
	}
	version, _ := child.Output(ctx, "fstrim", "--version") // without it, nothing is trimmed
	if p.Disk == "" && oldFstrim.MatchString(version) {
		list = append(list, "fstrim before 2.38 releases the free space of the file, so writes to the volumes fail if its disk fills up: use a spare disk")
	}
	if err := p.machine.storage().CheckDisk(); err != nil {
		list = append(list, err.Error())
	}
	return list
}

// device returns the number of the disk that gets the writes.
func (p Plan) device() uint64 {
	if p.Disk != "" {
		return numberOf(p.Disk)
	}
	var stat unix.Stat_t
	dir := filepath.Dir(p.Target())
	for unix.Stat(dir, &stat) != nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	return stat.Dev
}

// isCard reports whether the directory of a block device in sysfs is that of an SD card, of one of its
// partitions, or of a device on top of these.
func isCard(dir string) bool {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return false
	}
	beneath, _ := filepath.Glob(dir + "/slaves/*") // most devices have none
	return strings.HasPrefix(filepath.Base(dir), "mmcblk") || slices.ContainsFunc(beneath, isCard)
}
