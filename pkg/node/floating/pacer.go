package floating

import (
	"maps"
	"slices"
	"time"
)

// lane is a class of messages with a common rate, whatever the number of addresses.
type lane int

const (
	urgent     lane = iota // the first announcement or offer after a change
	repeated               // later ones
	firstProbe             // of an address that is overdue; the holder's kernel probably responds
	fastProbe              // after one without a response
	slowProbe              // of an address that no machine has
	ownProbe               // of an address that this machine has
	lanes
)

// Switches with dynamic ARP inspection turn off a port at 15 packets a second. These limits for any
// second leave room for the responses of the kernel.
const mostPackets, mostRoutinePackets = 8, 6

// pauses has the time between two messages of a lane.
var pauses = [lanes]time.Duration{repeated: offerInterval, firstProbe: probeInterval, slowProbe: overdue, ownProbe: checkInterval}

// pacer limits the messages of a machine for all its addresses together. To notice a failure in time
// nevertheless, it applies what one address tells about a holder to the others of that holder.
type pacer struct {
	sent []time.Time // within the last second
	next [lanes]time.Time
	// probers has the time of the last probe by the MAC addresses of other machines.
	probers map[string]time.Time
}

// take reports whether a message may be sent now, and counts it.
func (p *pacer) take(now time.Time, l lane) bool {
	p.sent = slices.DeleteFunc(p.sent, func(t time.Time) bool { return now.Sub(t) > time.Second })
	limit := mostRoutinePackets
	if l == urgent {
		limit = mostPackets
	}
	if len(p.sent) >= limit || now.Before(p.next[l]) {
		return false
	}
	p.sent, p.next[l] = append(p.sent, now), now.Add(pauses[l])
	return true
}

// step advances the contest of one of the entries.
func (p *pacer) step(now time.Time, e *entry, all []*entry, s situation) action {
	s.allows = func(l lane) bool {
		if l == repeated && e.target.forAPI() { // no other address vouches for it
			l = urgent
		}
		probedEarlier := func(o *entry) bool { return o.contest.holding && o.contest.probed.Before(e.contest.probed) }
		if l == ownProbe && slices.ContainsFunc(all, probedEarlier) {
			return false
		}
		return p.take(now, l)
	}
	var a action
	e.contest, a = e.contest.step(now, s)
	// One address that its holder has lost must not make the others look free.
	if a.probe && !a.hold && e.contest.owner != "" && e.contest.unanswered <= neededProbes/2 {
		for _, o := range all {
			if o.contest.owner == e.contest.owner {
				o.contest.missed++
			}
		}
	}
	return a
}

// hear passes on a claim. The entry of its address is nil if this machine does not follow that. The
// holder needs up to a round to announce all its addresses.
func (p *pacer) hear(now time.Time, e *entry, all []*entry, m claim, round time.Duration) {
	if e != nil {
		if e.contest.unanswered > 0 && !e.contest.holding { // responses count towards the limit of the holder
			p.next[firstProbe] = now.Add(time.Second)
		}
		e.contest = e.contest.hear(now, m)
	}
	for _, o := range all {
		if c := &o.contest; c.owner == m.from && !c.holding {
			c.missed = 0
			// The address of the API expires long before the others when kelp hangs.
			if c.unanswered == 0 && now.Sub(c.confirmed) < round && !o.target.forAPI() {
				c.claimed = now
				c.source = m.source
			}
		}
	}
}

// hearProbe notes that another machine asks for the address of an entry.
func (p *pacer) hearProbe(now time.Time, e *entry, from string) {
	maps.DeleteFunc(p.probers, func(_ string, last time.Time) bool { return now.Sub(last) > repeatedProbe })
	if _, again := p.probers[from]; again && e.contest.source == direct && e.contest.holder(now) != "" && e.contest.owner != from {
		e.contest.testimony.needed = now
	}
	if p.probers == nil {
		p.probers = map[string]time.Time{}
	}
	p.probers[from] = now
}

// inTurn sorts entries so that those which have sent nothing for the longest time come first.
func inTurn(all []*entry) []*entry {
	last := func(e *entry) time.Time {
		if e.contest.holding {
			return e.contest.spoke
		}
		return e.contest.probed
	}
	return slices.SortedStableFunc(slices.Values(all), func(a, b *entry) int { return last(a).Compare(last(b)) })
}
