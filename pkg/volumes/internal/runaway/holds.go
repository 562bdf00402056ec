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
	// Resume is the room that ends the hold.
	Resume int64     `json:"resume"`
	Since  time.Time `json:"since"`

	earliestEnd time.Time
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
	remedy := "they start again by themselves after a pause, because the disk has room again"
	if lacking := h.Resume - level.Room(); lacking > 0 {
		remedy = fmt.Sprintf("free %s on that disk, and they start again by themselves: delete files in %s, on the node or with a new pod; "+
			"or enlarge the disk; or delete the application and its claim, and purge that from the trash", h.Resource.format(lacking), h.Dir)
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
		earlier.Workloads = slices.Compact(slices.Sorted(slices.Values(slices.Concat(earlier.Workloads, h.Workloads))))
		hs.current[h.Dir] = earlier
		return
	}
	maps.DeleteFunc(hs.last, func(_ string, l lastHold) bool { return h.Since.Sub(l.since) > repeatWindow })
	least := min(max(4*hs.last[h.Dir].least, shortestHold), longestHold)
	hs.last[h.Dir] = lastHold{h.Since, least}
	h.earliestEnd = h.Since.Add(least)
	hs.current[h.Dir] = h
}

// mayEnd reports whether the level of its disk ends a hold.
func (h hold) mayEnd(level disk.Level, now time.Time) bool {
	hasRoom := level.Total == 0 || level.Room() >= h.Resume
	return hasRoom && !now.Before(h.earliestEnd)
}
