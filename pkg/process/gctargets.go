package process

import "time"

// targets are the bounds for the target of the garbage collector (GOGC): how much the heap may grow
// between two collections, in percent.
type targets struct {
	memory  uint64    // of the machine, in bytes
	started time.Time // when the process started
	growing time.Time // until when it builds data that stays
}

const (
	// The idle target is a percent for each idleStep bytes of the machine. Each percent costs an idle
	// server more than a megabyte, and halving the target doubles the CPU time of the collections.
	idleStep         = 64 << 20
	minIdle, maxIdle = 10, 15
	// A machine with roomyMemory trades some of it for CPU time. One with 2 GB reports a little less.
	roomyMemory = 1800 << 20
	roomyIdle   = 2 * maxIdle
	// maxBusy is Go's default.
	maxBusy = 100
	// A process that starts allocates quickly, and would have the peak of its memory then. So its
	// target is at most maxStarting during startTime.
	maxStarting = 50
	startTime   = time.Minute
	// Data that stays is spread over all pages that the heap has at that time, and Go never moves it. So
	// the target is low for growTime after ExpectLastingData.
	growTime = 10 * time.Second
	// garbagePart is the part of the machine's memory that garbage may fill: a sixteenth.
	garbagePart = 16
	// The time between two collections is a second for each pauseStep bytes of the machine, if the
	// bounds allow it.
	pauseStep          = 256 << 20
	minPause, maxPause = 2, 12
	// minGarbage is what a small heap, such as that of an agent, may grow by in any case.
	minGarbage = 8 << 20
)

// idle returns the lowest target.
func (t targets) idle() int {
	if t.memory >= roomyMemory {
		return roomyIdle
	}
	return t.frugal()
}

// frugal returns the target that keeps an idle process small.
func (t targets) frugal() int { return int(min(max(t.memory/idleStep, minIdle), maxIdle)) }

// busy returns the highest target. It is at least twice the frugal one, because a process that
// outgrows its machine must not spend all its time on collections.
func (t targets) busy(now usage) int {
	if now.at.Before(t.growing) {
		return 2 * t.frugal()
	}
	highest := uint64(maxBusy)
	if now.at.Sub(t.started) < startTime {
		highest = maxStarting
	}
	fitting := t.memory / garbagePart / max(now.live/100, 1)
	return max(int(min(fitting, highest)), 2*t.frugal())
}

// next returns the target of a process that allocates so many bytes per second. Between the bounds it
// ignores small differences, because each change moves memory to or from the system.
func (t targets) next(current int, now usage, perSecond float64) int {
	pause := min(max(t.memory/pauseStep, minPause), maxPause)
	garbage := max(perSecond*float64(pause), minGarbage)
	wanted := int(100 * garbage / float64(max(now.live, 1)))
	near := 4*wanted > 3*current && 4*wanted < 5*current
	if near && wanted > t.idle() {
		wanted = current
	}
	return min(max(wanted, t.idle()), t.busy(now))
}
