package runaway

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// The first hold of a volume lasts at least shortestHold. Each further one within repeatWindow lasts four times as
	// long, because an application that deletes its files when it stops would otherwise start and stop without end.
	shortestHold, longestHold = 15 * time.Second, time.Hour
	repeatWindow              = 24 * time.Hour
)

// resource is what a disk can run out of.
type resource string

const (
	space  resource = "space"
	inodes resource = "inodes"
)

func (r resource) format(amount int64) string {
	if r == inodes {
		return fmt.Sprintf("%d inodes", amount)
	}
	return printable.Size(amount)
}

// hold keeps the workloads that were stopped from a volume. It is stored, so it outlasts a reboot.
type hold struct {
	Dir       string   `json:"dir"`
	Claim     string   `json:"claim"`
	Workloads []string `json:"workloads"`
	// Disk is the directory whose level is read.
	Disk     string   `json:"disk"`
	Resource resource `json:"resource"`
	// Room is what the disk had left after the stop, and Used what the volume had, or 0 until it is counted. The hold ends
	// when either has changed by Regain.
	Room   int64     `json:"room"`
	Used   int64     `json:"used,omitempty"`
	Regain int64     `json:"regain"`
	Since  time.Time `json:"since"`

	earliestEnd time.Time
	lastUsed    int64
}

func (h hold) covers(w Writer) bool { return slices.Contains(h.Workloads, w.workload) }

// waiting returns the pods that the hold keeps from its volume, which is one of the given ones or has no pods.
func (h hold) waiting(volumes []volume) (list []Writer) {
	for _, v := range volumes {
		for _, w := range v.writers {
			if v.dir == h.Dir && h.covers(w) {
				list = append(list, w)
			}
		}
	}
	return list
}

// problem describes the hold, with the current level of its disk.
func (h hold) problem(node string, level disk.Level) health.Problem {
	cause := fmt.Sprintf("the volume of %s fills its disk on node %s, which was about to run out of %s, so kelp has stopped the containers that write to it",
		h.Claim, node, h.Resource)
	var remedy string
	switch lacking := h.lacks(level); {
	case level.Total == 0:
		remedy = "kelp could not measure the disk: check that it is mounted and responds"
	case lacking > 0:
		remedy = fmt.Sprintf("to end that, free %s: enlarge the disk, or delete needless files, never those of a database, in %s", h.Resource.format(lacking), h.Dir)
	default:
		remedy = "enough was freed, so pods can use the volume again after a pause"
	}
	return health.Problem{Code: health.VolumeFillsDisk, Object: h.Claim, Cause: cause, Remedy: remedy, Since: h.Since}
}

// holds are those of a node.
type holds struct {
	current map[string]hold     // by the directory of the volume
	last    map[string]lastHold // the same
}

// lastHold is when a volume was last held, and for how long at least.
type lastHold struct {
	since time.Time
	least time.Duration
}

func newHolds() holds { return holds{current: map[string]hold{}, last: map[string]lastHold{}} }

// of returns the hold of a volume, which covers nobody if there is none.
func (hs holds) of(dir string) hold { return hs.current[dir] }

func (hs holds) list() (list []hold) {
	for _, dir := range slices.Sorted(maps.Keys(hs.current)) {
		list = append(list, hs.current[dir])
	}
	return list
}

// add begins a hold. If the volume has one, that gets the further workloads, and keeps its condition.
func (hs holds) add(h hold) {
	if earlier, isHeld := hs.current[h.Dir]; isHeld {
		earlier.Workloads = union(earlier.Workloads, h.Workloads)
		hs.current[h.Dir] = earlier
		return
	}
	maps.DeleteFunc(hs.last, func(_ string, l lastHold) bool { return h.Since.Sub(l.since) > repeatWindow })
	least := min(max(4*hs.last[h.Dir].least, shortestHold), longestHold)
	hs.last[h.Dir] = lastHold{h.Since, least}
	h.earliestEnd = h.Since.Add(least)
	hs.current[h.Dir] = h
}

// lacks returns how much must be freed to end the hold: on its disk, or in its volume if that is less. Others may have
// taken the room meanwhile, and an emptied volume is not to blame for that.
func (h hold) lacks(level disk.Level) int64 {
	if level.Total == 0 {
		return 0
	}
	ofDisk := max(h.Room, 0) + h.Regain - level.Room()
	if h.Used == 0 || h.lastUsed == 0 {
		return ofDisk
	}
	return min(ofDisk, min(h.Regain, h.Used/4*3)-(h.Used-h.lastUsed))
}

// mayEnd reports whether the level of its disk, or the last count of its volume, ends a hold.
func (h hold) mayEnd(level disk.Level, now time.Time) bool {
	return h.lacks(level) <= 0 && !now.Before(h.earliestEnd)
}

// count returns the hold with a new count of its volume.
func (h hold) count(used int64) hold {
	h.lastUsed = max(used, 1)
	h.Used = max(h.Used, h.lastUsed)
	return h
}
