package floating

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"
)

var simulatedIP = netip.MustParseAddr("192.0.2.80")

// simulated is a machine on a simulated network. Its name is its MAC address, too.
type simulated struct {
	name      string
	foreign   bool // it has no kelp
	segment   int  // machines reach those in the same one
	off       bool // without power or cable
	stopped   bool // kelp does not run, or hangs
	willing   bool
	reluctant bool

	ear      ear
	contest  contest
	pacer    pacer
	assigned bool
	expires  time.Time
	nextStep time.Time
}

type delivery struct {
	at       time.Time
	from, to *simulated
	kind     kind
	holder   string // of a vouch
}

// path is one direction between two machines. The router of each segment is nil.
type path struct{ from, to *simulated }

// network simulates machines that compete for one address, with their kernels.
type network struct {
	random   *rand.Rand
	now      time.Time
	machines []*simulated // the candidates by rank, then the foreign machine
	inFlight []delivery
	loss     float64
	cut      map[path]bool
	sent     int
}

func newNetwork(seed uint64, candidates int) *network {
	n := &network{random: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), cut: map[path]bool{}}
	for i := range candidates {
		n.machines = append(n.machines, &simulated{name: fmt.Sprintf("node-%d-%d", seed, i), willing: true, contest: newContest(n.now, false), ear: ear{heard: n.now}})
	}
	slices.SortFunc(n.machines, func(a, b *simulated) int { return compareRanks(simulatedIP, a.name, b.name) })
	n.machines = append(n.machines, &simulated{name: "foreign", foreign: true, stopped: true})
	return n
}

func (n *network) candidates() []*simulated { return n.machines[:len(n.machines)-1] }
func (n *network) foreigner() *simulated    { return n.machines[len(n.machines)-1] }

// start starts kelp on a machine.
func (n *network) start(m *simulated) {
	m.stopped = false
	m.contest = newContest(n.now, m.assigned)
	m.ear = ear{heard: n.now}
}

// holders returns the machines that respond for the address in a segment.
func (n *network) holders(segment int) []*simulated {
	return slices.DeleteFunc(slices.Clone(n.machines), func(m *simulated) bool { return !m.assigned || m.off || m.segment != segment })
}

// run simulates a period. It returns how long segment 0 had no holder, and how long several.
func (n *network) run(period time.Duration) (none, several time.Duration) {
	const resolution = 10 * time.Millisecond
	for end := n.now.Add(period); n.now.Before(end); n.now = n.now.Add(resolution) {
		due := n.inFlight
		n.inFlight = nil
		for _, d := range due {
			n.deliver(d)
		}
		for rank, m := range n.candidates() {
			m.assigned = m.assigned && n.now.Before(m.expires)
			if !m.stopped && !n.now.Before(m.nextStep) {
				n.step(m, rank)
			}
		}
		switch count := len(n.holders(0)); {
		case count == 0:
			none += resolution
		case count > 1:
			several += resolution
		}
	}
	return none, several
}

func (n *network) step(m *simulated, rank int) {
	e := &entry{contest: m.contest}
	a := m.pacer.step(n.now, e, []*entry{e}, situation{connected: !m.off, assigned: m.assigned, willing: m.willing, reluctant: m.reluctant, rank: rank, ear: &m.ear})
	m.contest, m.assigned, m.expires = e.contest, a.hold, n.now.Add(serviceLifetime)
	m.nextStep = n.now.Add(tick + time.Duration(n.random.Int64N(int64(tick/4))))
	if a.ask {
		n.ask(m)
	}
	for k, wanted := range [...]bool{probe: a.probe, announcement: a.announce, offer: a.offer, vouch: a.vouch != ""} {
		if !wanted {
			continue
		}
		n.sent++
		for _, to := range n.machines {
			n.send(m, to, kind(k), a.vouch)
		}
	}
}

// ask simulates a question to the router.
func (n *network) ask(m *simulated) {
	n.sent++
	if !n.cut[path{m, nil}] && !n.cut[path{nil, m}] && n.random.Float64() >= 2*n.loss {
		m.ear.hear(n.now)
	}
}

func (n *network) send(from, to *simulated, k kind, holder string) {
	if from != to && n.random.Float64() >= n.loss {
		n.inFlight = append(n.inFlight, delivery{n.now.Add(time.Duration(n.random.IntN(20)) * time.Millisecond), from, to, k, holder})
	}
}

func (n *network) deliver(d delivery) {
	switch {
	case n.now.Before(d.at):
		n.inFlight = append(n.inFlight, d)
		return
	case d.from.off || d.to.off || d.from.segment != d.to.segment || n.cut[path{d.from, d.to}]:
		return
	}
	if d.kind != announcement && d.to.assigned { // the kernel responds
		n.send(d.to, d.from, announcement, "")
	}
	if d.to.stopped {
		return
	}
	d.to.ear.hear(n.now)
	e := &entry{contest: d.to.contest}
	c := packet{kind: d.kind, sender: d.from.name, holder: d.holder}.claim()
	c.stronger = c.from == n.foreigner().name || outranks(simulatedIP, c.from, d.to.name)
	if d.kind == probe {
		d.to.pacer.hearProbe(n.now, e, d.from.name)
	} else if c.from != d.to.name {
		d.to.pacer.hear(n.now, e, []*entry{e}, c, announceInterval)
	}
	d.to.contest = e.contest
}
