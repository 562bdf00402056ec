package floating

import "time"

const (
	// tick is the time between two steps.
	tick = 100 * time.Millisecond
	// announceInterval and offerInterval are how often a holder announces or offers its address.
	announceInterval, offerInterval = time.Second, 500 * time.Millisecond
	// checkInterval is how often a holder probes its address, to find machines that have it, too, and
	// do not announce it.
	checkInterval = 2 * time.Second
	// overdue is the time without a claim after which the others probe the address.
	overdue = 1200 * time.Millisecond
	// probeInterval is the time between the first fastProbes probes without a response.
	probeInterval, fastProbes = 200 * time.Millisecond, 10
	// silence is the time without a claim after which an address is free. At least neededProbes must
	// have had no response.
	silence, neededProbes = 2 * time.Second, 4
	// takeDelay is how much longer each rank waits for a free address, and acceptDelay for an
	// offered one. Ranks from lastRank on wait equally long.
	takeDelay, acceptDelay, lastRank = 300 * time.Millisecond, 150 * time.Millisecond, 4
	// offerValidity is how long an offer counts.
	offerValidity = 3 * offerInterval
	// patience is how long a holder waits for another one with a lower rank to release the address.
	// That one cannot while kelp is stopped there.
	patience = 1500 * time.Millisecond
	// stall is the time between two steps after which what the machine knows is outdated.
	stall = 2 * time.Second
)

// contest is what one machine knows about one address.
type contest struct {
	holding bool
	willing bool      // at the last step
	stepped time.Time // the last step

	owner     string    // MAC address of the other machine that claimed the address last
	claimed   time.Time // when it did, or when this machine began to listen
	confirmed time.Time // when it claimed this very address; the pacer extends claimed
	rivalry   time.Time // since when both have the address
	source    source    // of the last claim
	testimony testimony

	offerer string    // MAC address of the machine that offered the address last
	offered time.Time // when it did
	vacant  time.Time // since when it offers it, without a successor

	probed     time.Time
	unanswered int       // probes since the last claim
	missed     int       // probes of all addresses of the owner since its last claim
	spoke      time.Time // the last announcement or offer of this machine
}

// situation is what the machine observes about itself.
type situation struct {
	connected bool // it has a working interface in the subnet of the address
	assigned  bool // that interface has the address
	willing   bool // it is a candidate, and can serve the address
	// reluctant is whether other candidates serve it better. The machine takes it only if none of them does.
	reluctant bool
	rank      int
	// ear is that of the link. It is nil if the address has no other candidate, which the machine could harm.
	ear *ear
	// allows reports whether a message may be sent, and counts it.
	allows func(lane) bool
}

// source says how a claim has arrived.
type source int

const (
	direct     source = iota // from the holder
	vouched                  // from a machine that hears it
	throughAPI               // in its report
)

// claim is a message of another machine that has the address.
type claim struct {
	from  string // MAC address
	offer bool   // it wants a candidate to take the address
	// stronger is set if the sender has a higher rank, or is no candidate.
	stronger bool
	source   source
}

// action is what the machine has to do after a step.
type action struct {
	hold                   bool // have the address on the interface
	announce, offer, probe bool
	vouch                  string // the MAC address of a holder to tell others about
	ask                    bool   // ask a neighbor for any response
}

// newContest returns the state at a start. The machine still has the address after a restart.
func newContest(now time.Time, assigned bool) contest {
	return contest{holding: assigned, willing: assigned, stepped: now, claimed: now, spoke: now.Add(-announceInterval)}
}

// hear returns the state after a claim.
func (c contest) hear(now time.Time, m claim) contest {
	if m.source != direct && m.from == c.testimony.holder && now.Sub(c.testimony.heard) < overdue && !c.holding {
		return c // it knows better
	}
	c.confirmed = now
	c.source = m.source
	offering := m.from == c.offerer && now.Sub(c.offered) < offerValidity
	fromHolder := m.offer || !offering
	if m.source == direct && fromHolder {
		c.testimony = c.testimony.hear(now, m.from)
	}
	switch {
	case m.offer:
		return c.hearOffer(now, m, offering)
	case offering: // its kernel responds until it has heard of its successor
		return c
	case c.holding:
		if c.rivalry.IsZero() || now.Sub(c.claimed) > 2*checkInterval {
			c.rivalry = now
		}
		c.holding = c.willing && !m.stronger && now.Sub(c.rivalry) < patience
		c.spoke = time.Time{} // the rival releases the address when it hears the announcement
	}
	c.owner, c.claimed, c.unanswered, c.vacant = m.from, now, 0, time.Time{}
	return c
}

func (c contest) hearOffer(now time.Time, m claim, repeated bool) contest {
	c.offerer, c.offered = m.from, now
	if c.holding && (c.willing || !m.stronger) {
		c.spoke = time.Time{}
		return c
	}
	if other := c.holder(now); other != "" && other != m.from {
		return c // it has a successor
	}
	if !repeated || c.vacant.IsZero() {
		c.vacant = now
	}
	c.holding, c.owner, c.claimed, c.unanswered = false, m.from, now, 0
	return c
}

// holder returns the MAC address of the other machine that has the address, or "".
func (c contest) holder(now time.Time) string {
	if c.holding || now.Sub(c.claimed) >= c.silence() {
		return ""
	}
	return c.owner
}

// silence returns the time without a claim after which the address is free.
func (c contest) silence() time.Duration {
	switch c.source {
	case throughAPI: // reports are late on a busy server
		return silence + beatValidity
	case vouched:
		return silence + hearsayDelay
	}
	return silence
}

// step returns the next state, and what to do.
func (c contest) step(now time.Time, s situation) (contest, action) {
	if !s.connected {
		return newContest(now, false), action{}
	}
	if now.Sub(c.stepped) > stall { // the address may have expired, and responses may be unread
		c = newContest(now, c.holding && s.assigned)
	}
	if c.holding && s.ear != nil && s.ear.deaf() {
		return newContest(now, false), action{}
	}
	eager := s.willing && !s.reluctant
	if eager != c.willing {
		c.spoke = time.Time{}
	}
	c.stepped = now
	c.willing = eager
	if !c.holding && s.willing && c.free(now, s) {
		if !s.allows(urgent) {
			return c, action{}
		}
		c.holding, c.spoke, c.probed, c.rivalry, c.vacant = true, now, now, time.Time{}, time.Time{}
		return c, action{hold: true, announce: true}
	}
	a := action{hold: c.holding}
	if l, due := c.nextClaim(now); due && s.allows(l) {
		c.spoke, a.announce, a.offer = now, eager, !eager
	}
	if !c.holding && c.testimony.due(now) && s.allows(urgent) {
		a.vouch = c.testimony.holder
		c.testimony.needed = time.Time{}
	}
	a.ask = c.mustAsk(now, s) && s.ear.ask(now, s.allows)
	if a.probe = c.mustProbe(now) && s.allows(c.probeLane(now)); a.probe {
		c.probed, c.unanswered = now, min(c.unanswered+1, fastProbes)
	}
	return c, a
}

// nextClaim returns the lane of the next announcement or offer, and whether that is due.
func (c contest) nextClaim(now time.Time) (lane, bool) {
	switch {
	case c.spoke.IsZero():
		return urgent, c.holding
	case c.willing:
		return repeated, c.holding && now.Sub(c.spoke) >= announceInterval
	}
	return repeated, c.holding && now.Sub(c.spoke) >= offerInterval
}

func (c contest) probeLane(now time.Time) lane {
	hasRival := !c.rivalry.IsZero() && now.Sub(c.claimed) <= 2*checkInterval
	switch {
	case c.holding && !hasRival:
		return ownProbe
	case c.unanswered >= fastProbes:
		return slowProbe
	case c.testimony.wanted(now):
		return fastProbe
	case c.unanswered == 0:
		return firstProbe
	}
	return fastProbe
}

// free reports whether it is the turn of this machine to take the address.
func (c contest) free(now time.Time, s situation) bool {
	rank := time.Duration(min(s.rank, lastRank))
	if !c.vacant.IsZero() && now.Sub(c.offered) < offerValidity {
		return !s.reluctant && now.Sub(c.vacant) >= rank*acceptDelay
	}
	if s.reluctant {
		rank += lastRank + 1
	}
	return now.Sub(c.claimed) >= c.silence()+rank*takeDelay && max(c.unanswered, c.missed) >= neededProbes && c.hearsOthers(now, s)
}

// hearsOthers reports whether the machine has received anything since it began to miss the holder.
func (c contest) hearsOthers(now time.Time, s situation) bool {
	if s.ear == nil {
		return true
	}
	return s.ear.heard.Sub(c.claimed) >= overdue && now.Sub(s.ear.heard) < quiet
}

// mustAsk reports whether the machine has to find out if it can receive.
func (c contest) mustAsk(now time.Time, s situation) bool {
	if c.holding {
		return s.ear != nil && now.Sub(s.ear.heard) >= quiet
	}
	return s.willing && now.Sub(c.claimed) >= overdue && !c.hearsOthers(now, s)
}

func (c contest) mustProbe(now time.Time) bool {
	interval := probeInterval
	switch {
	case c.holding:
		interval = checkInterval
	case c.owner != "" && now.Sub(c.claimed) < overdue && !c.testimony.wanted(now):
		return false
	case c.unanswered >= fastProbes:
		interval = overdue
	}
	return now.Sub(c.probed) >= interval
}
