package process

import (
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// targets are the bounds for the target of the garbage collector (GOGC): how much the heap may grow
// between two collections, in percent.
type targets struct {
	memory  uint64    // of the machine, in bytes
	started time.Time // when the process started
}

const (
	// The idle target is a percent for each idleStep bytes of the machine. Each percent costs an idle
	// server more than a megabyte, and halving the target doubles the CPU time of the collections.
	idleStep         = 64 << 20
	minIdle, maxIdle = 10, 20
	// maxBusy is Go's default.
	maxBusy = 100
	// A process that starts allocates quickly, and would have the peak of its memory then. So its
	// target is at most maxStarting during startTime.
	maxStarting = 50
	startTime   = time.Minute
	// garbagePart is the part of the machine's memory that garbage may fill: a sixteenth.
	garbagePart = 16
)

// idle returns the target that keeps an idle process small.
func (t targets) idle() int { return int(min(max(t.memory/idleStep, minIdle), maxIdle)) }

// busy returns the highest target. It is at least twice the idle one, because a process that
// outgrows its machine must not spend all its time on collections.
func (t targets) busy(now usage) int {
	highest := uint64(maxBusy)
	if now.at.Sub(t.started) < startTime {
		highest = maxStarting
	}
	fitting := t.memory / garbagePart / max(now.live/100, 1)
	return max(int(min(fitting, highest)), 2*t.idle())
}

// machineMemory returns the memory of the machine in bytes, or the limit of a cgroup of this process
// if that is lower, as in a container. Without either, it returns the highest number.
func machineMemory(root fs.FS) uint64 {
	memory := uint64(math.MaxUint64)
	info, _ := fs.ReadFile(root, "proc/meminfo")
	for line := range strings.Lines(string(info)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "MemTotal:" {
			if kibibytes, err := strconv.ParseUint(fields[1], 10, 64); err == nil {
				memory = kibibytes << 10
			}
		}
	}
	for _, file := range limitFiles(root) {
		text, _ := fs.ReadFile(root, file) // a container does not have the directories of its parents
		if limit, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil {
			memory = min(memory, limit)
		}
	}
	return memory
}

// limitFiles returns the files that can limit the memory of this process's cgroup or its parents.
func limitFiles(root fs.FS) (files []string) {
	cgroups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(cgroups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 {
			continue
		}
		for dir, last := path.Clean("/"+fields[2]), ""; dir != last; dir, last = path.Dir(dir), dir {
			switch {
			case fields[1] == "": // version 2
				files = append(files, path.Join("sys/fs/cgroup", dir, "memory.max"), path.Join("sys/fs/cgroup", dir, "memory.high"))
			case slices.Contains(strings.Split(fields[1], ","), "memory"):
				files = append(files, path.Join("sys/fs/cgroup/memory", dir, "memory.limit_in_bytes"))
			}
		}
	}
	return files
}
