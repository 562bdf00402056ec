package runaway

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/disk"
)

const (
	// horizon is how far a trend looks back, and ahead.
	horizon = 5 * time.Minute
	// fallingHorizons is within how many of them a disk that is falling reaches its threshold.
	fallingHorizons = 12
	// rateWindow is the shortest time over which the current rate is measured.
	rateWindow = 2 * time.Second
	// burstWindow is the time within which a burst ends.
	burstWindow = 15 * time.Second
	// sampleEvery is the shortest time between two readings that are kept.
	sampleEvery = 200 * time.Millisecond

	// stopPercent is the spare part of a disk at which a fast writer is stopped, and killPercent the part at which its
	// grace period ends. Backups begin to go at 2 %.
	stopPercent, killPercent = 4, 3
	// A writer is stopped earlier by what it writes in stopLead, but by at most maxLeadPercent of the disk. It is killed
	// earlier by what it writes in killLead.
	stopLead, killLead = 3 * time.Second, time.Second
	maxLeadPercent     = 15

	// The pause between readings is at least calmPause unless the disk is losing room.
	shortestPause, calmPause, longestPause = 50 * time.Millisecond, 250 * time.Millisecond, 5 * time.Second
)

// trend follows the bytes or the inodes of one disk.
type trend struct {
	// fastest is the most that a disk is expected to lose in a second.
	fastest int64
	// smallBurst is the most that an ordinary application takes at once, as a database does for its log.
	smallBurst int64

	level disk.Level
	// loss is what was free at the best time within the horizon, and no longer is.
	loss int64
	// sudden is the part of loss that has gone within burstWindow.
	sudden int64
	// rate is the current loss per second.
	rate    float64
	samples []sample
	counts  map[string][]count // by the directory of the volume
}

type sample struct {
	at   time.Time
	free int64
}

// observe adds a reading.
func (t *trend) observe(level disk.Level, now time.Time) {
	if level.Total == 0 {
		t.reset()
		t.level = level
		return
	}
	t.level = level
	t.samples = slices.DeleteFunc(t.samples, func(s sample) bool { return now.Sub(s.at) > horizon })
	t.loss, t.sudden, t.rate = 0, 0, 0
	for i, s := range t.samples {
		t.loss = max(t.loss, s.free-level.Free)
		age := now.Sub(s.at)
		if i == 0 || age >= burstWindow {
			t.sudden = s.free - level.Free
		}
		if i == 0 || age >= rateWindow {
			t.rate = float64(s.free-level.Free) / max(age, sampleEvery).Seconds()
		}
	}
	if len(t.samples) == 0 || now.Sub(t.samples[len(t.samples)-1].at) >= sampleEvery {
		t.samples = append(t.samples, sample{now, level.Free})
	}
}

// reset forgets the past, which says nothing about the writers that are left after a stop.
func (t *trend) reset() { *t = trend{fastest: t.fastest, smallBurst: t.smallBurst, level: t.level} }

func (t *trend) percent(n int64) int64 { return t.level.Total / 100 * n }

// within returns what the disk loses in a time, at the current rate.
func (t *trend) within(d time.Duration) int64 { return int64(max(t.rate, 0) * d.Seconds()) }

// isFalling reports whether the disk would reach its threshold within an hour.
func (t *trend) isFalling() bool { return t.loss > 0 && t.level.Room() <= fallingHorizons*t.loss }

// isImminent reports whether the disk would reach its threshold within the horizon.
func (t *trend) isImminent() bool { return t.loss > 0 && t.level.Room() <= t.loss }

// isDue reports whether the writers must stop now.
func (t *trend) isDue() bool {
	continues := t.rate > 0 && t.level.Room() <= t.within(horizon)
	lead := min(t.within(stopLead), t.percent(maxLeadPercent))
	return t.isImminent() && continues && t.level.Spare() <= t.percent(stopPercent)+lead && !t.mayBeBurst()
}

// mayBeBurst reports whether the loss is small and sudden, and there is still time to see whether it goes on. On a disk
// that another application has left almost full, it would otherwise stop a good one.
func (t *trend) mayBeBurst() bool {
	isSmall := t.loss < min(t.smallBurst, t.percent(5))
	return isSmall && t.sudden > t.loss/2 && t.level.Room() > t.within(killLead)
}

// floor returns the free amount that writers which are stopped now must leave.
func (t *trend) floor() int64 {
	beforeCopies := t.level.Free - t.level.Spare() + t.percent(killPercent)
	left := t.level.Spare()
	if left <= 0 {
		left = t.level.Room()
	}
	return min(beforeCopies, t.level.Free-left/4)
}

// reaches reports whether the disk is about to fall to a floor.
func (t *trend) reaches(floor int64) bool { return t.level.Free-t.within(killLead) <= floor }

// regain returns how much must be freed before writers that are stopped now may start again. A slow writer needs what it
// writes in an hour. A fast one would use up any amount, so it needs most of what the disk has just lost.
func (t *trend) regain() int64 {
	return min(max(t.loss/4*3, t.percent(1)), t.percent(5), fallingHorizons*t.loss)
}

// pause returns the time until the next reading.
func (t *trend) pause() time.Duration {
	if t.level.Total == 0 {
		return longestPause
	}
	seconds := min(max(float64(t.level.Spare())/float64(t.fastest), calmPause.Seconds()), longestPause.Seconds())
	if t.rate > 0 && t.level.Room() > 0 {
		seconds = min(seconds, float64(t.level.Room())/t.rate/20)
	}
	return max(time.Duration(seconds*float64(time.Second)), shortestPause)
}
