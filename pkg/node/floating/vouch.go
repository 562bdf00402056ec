package floating

import "time"

const (
	// firsthand is the age up to which a machine passes on a claim. A holder that has failed was last
	// heard longer ago when the probes for its address begin.
	firsthand = 700 * time.Millisecond
	// repeatedProbe is the time within which a second probe of a machine shows that the first had no response.
	repeatedProbe = 500 * time.Millisecond
	// hearsayDelay is how much longer a machine waits for a holder of which it knows only through others.
	hearsayDelay = 3 * time.Second
)

// testimony is what a machine knows about an address, and can tell those that do not hear its holder.
type testimony struct {
	holder, former string    // MAC addresses that this machine has heard itself
	heard          time.Time // the last claim of holder
	left           time.Time // the last claim of former
	needed         time.Time // when another machine last showed that it does not hear the holder
}

// hear returns the testimony after a claim of the holder itself. Two holders that take turns do not hear
// each other.
func (t testimony) hear(now time.Time, from string) testimony {
	if from != t.holder {
		if from == t.former && now.Sub(t.left) < 2*overdue {
			t.needed = now
		}
		t.former = t.holder
		t.left = t.heard
	}
	t.holder = from
	t.heard = now
	return t
}

// wanted reports whether another machine waits for the testimony.
func (t testimony) wanted(now time.Time) bool { return now.Sub(t.needed) < repeatedProbe }

// due reports whether the testimony is wanted, and recent enough. Otherwise the machine probes first.
func (t testimony) due(now time.Time) bool { return t.wanted(now) && now.Sub(t.heard) < firsthand }
