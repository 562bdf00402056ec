package process

import "time"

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
	minIdle, maxIdle = 10, 15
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
