//go:build vm

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The retention of the calendar. The age is the default of snapshots.maxAge, which spares the newest three.
const (
	calendarRetain  = 4
	calendarMonthly = 3
	calendarMaxAge  = 720 * time.Hour
	calendarSpared  = 3
)

const calendarSnapshots = "/var/lib/kelp/server/snapshots"

// backupOutcome is what the hook of the writer reads from its volume.
type backupOutcome string

const (
	backupWorks backupOutcome = "works"
	backupFails backupOutcome = "fails"
)

// calendarBackup is a scheduled snapshot with the volume.
type calendarBackup struct {
	date     time.Time
	checksum string // of the data
}

// isNamed reports whether a snapshot's name has the day of the backup.
func (b calendarBackup) isNamed(name string) bool {
	return strings.HasPrefix(name, "kelp-vm-"+b.date.Format("20060102"))
}

// String returns the day.
func (b calendarBackup) String() string { return b.date.Format(time.DateOnly) }

// promised returns the complete snapshots that stay according to docs/reference/settings.md and docs/data.md.
func promised(made []calendarBackup, now time.Time) (kept []calendarBackup) {
	var months []string
	for i, b := range slices.Backward(made) {
		place := len(made) - i
		month := b.date.Format("2006-01")
		isMonthly := len(months) < calendarMonthly && !slices.Contains(months, month)
		if isMonthly {
			months = append(months, month)
		}
		isRecent := place <= calendarRetain && now.Sub(b.date) <= calendarMaxAge
		if isMonthly || isRecent || place <= calendarSpared {
			kept = slices.Insert(kept, 0, b)
		}
	}
	return kept
}

// write lets the application add random data, and returns the checksum of all of it.
func (c *calendar) write(outcome backupOutcome) string {
	return c.inWriter("cd /data; echo " + string(outcome) + " >backup; head -c 20000 /dev/urandom >>bytes; sha256sum <bytes")
}

// checkSnapshot waits for the snapshot of this day, and until exactly the promised complete ones exist.
func (c *calendar) checkSnapshot(checksum string, outcome backupOutcome) {
	today := calendarBackup{date: c.date, checksum: checksum}
	if outcome == backupWorks {
		c.kept = append(c.kept, today)
	}
	c.kept = promised(c.kept, c.date)
	byDate := slices.SortedFunc(slices.Values(c.kept), func(a, b calendarBackup) int { return a.date.Compare(b.date) })
	c.expect("the snapshots follow the retention", func(context.Context) error {
		complete, incomplete := c.snapshots()
		switch {
		case !slices.EqualFunc(byDate, complete, calendarBackup.isNamed):
			return fmt.Errorf("the complete ones are %v, want those of %v; incomplete are %v", complete, byDate, incomplete)
		case outcome == backupFails && !slices.ContainsFunc(incomplete, today.isNamed):
			return fmt.Errorf("the incomplete ones are %v, want one of %v", incomplete, today)
		case len(incomplete) > calendarSpared+calendarMonthly-1:
			return fmt.Errorf("too many incomplete ones stay: %v", incomplete)
		}
		return nil
	})
}

// snapshots returns the sorted names of the files. It starts no program, because each slows the machine down.
func (c *calendar) snapshots() (complete, incomplete []string) {
	out := c.run(`shopt -s nullglob
for file in ` + calendarSnapshots + `/*.zst; do
	if [[ $(<$file.json) == *'"missing"'* ]]; then echo -n lacking:; fi
	echo ${file##*/}
done 2>/dev/null || true`)
	for line := range strings.FieldsSeq(out) {
		if name, lacks := strings.CutPrefix(line, "lacking:"); lacks {
			incomplete = append(incomplete, name)
		} else {
			complete = append(complete, name)
		}
	}
	return complete, incomplete
}

// checkVolumeBackups checks that restic has one backup for each complete snapshot, and that kelp lists
// the last one first.
func (c *calendar) checkVolumeBackups() {
	c.expect("the backups of the volume follow their snapshots", func(context.Context) error {
		stored := strings.Fields(c.run("find " + calendarSnapshots + "/volumes/*/snapshots -type f"))
		if len(stored) != len(c.kept) {
			return fmt.Errorf("restic has %v, want those of %v", stored, c.kept)
		}
		return nil
	})
	listed := strings.Fields(c.run("kelp volume list data -o name"))
	slices.Reverse(listed)
	if !slices.EqualFunc(c.kept, listed, calendarBackup.isNamed) {
		c.t.Errorf("day %d: from the oldest, the backups of the volume are %v, want those of %v", c.day, listed, c.kept)
	}
}

// checkRestores restores the backup that kelp chooses, which must be the last one, and the oldest one.
func (c *calendar) checkRestores() {
	c.checkRestore("last", "", c.kept[len(c.kept)-1])
	complete, _ := c.snapshots()
	i := slices.IndexFunc(complete, c.kept[0].isNamed)
	if i < 0 {
		c.t.Errorf("the snapshot of %v is not among %v", c.kept[0], complete)
		return
	}
	c.checkRestore("oldest", "--snapshot="+complete[i], c.kept[0])
}

func (c *calendar) checkRestore(claim, flag string, want calendarBackup) {
	c.passed(c.run("kelp volume restore data --to=" + claim + " " + flag))
	c.check("sha256sum </var/lib/kelp/storage/*_"+claim+"/bytes", want.checksum)
}
