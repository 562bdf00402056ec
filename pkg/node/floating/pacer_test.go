package floating

import (
	"slices"
	"testing"
	"time"
)

// port is a machine with many addresses at a switch that counts its packets. Address 0 is the API's.
type port struct {
	name                  string
	off, stopped, willing bool
	pacer                 pacer
	entries               []*entry
	sent                  []time.Time // within the last second, with the responses of the kernel
}

func (p *port) held() (n int) {
	for _, e := range p.entries {
		if e.contest.holding && !p.off {
			n++
		}
	}
	return n
}

type countingSwitch struct {
	t     *testing.T
	now   time.Time
	ports []*port
}

// newSwitch returns four machines, the first of which has all addresses.
func newSwitch(t *testing.T, addresses int) *countingSwitch {
	s := &countingSwitch{t: t, now: time.Unix(1e9, 0)}
	for _, name := range []string{"a", "b", "c", "d"} {
		p := &port{name: name, willing: name == "a"}
		for i := range addresses {
			p.entries = append(p.entries, &entry{contest: newContest(s.now, false), target: target{Address: Address{Services: make([]string, i)}}})
		}
		s.ports = append(s.ports, p)
	}
	s.run(time.Minute)
	for _, p := range s.ports {
		p.willing = true
	}
	return s
}

func (s *countingSwitch) run(period time.Duration) {
	for end := s.now.Add(period); s.now.Before(end); {
		for rank, p := range s.ports {
			s.now = s.now.Add(tick/4 + time.Millisecond)
			if p.off || p.stopped {
				continue
			}
			for _, e := range inTurn(p.entries) {
				i := slices.Index(p.entries, e)
				a := p.pacer.step(s.now, e, p.entries, situation{connected: true, assigned: e.contest.holding, willing: p.willing, rank: (rank + i) % 4})
				for k, wanted := range [...]bool{probe: a.probe, announcement: a.announce, offer: a.offer} {
					if wanted {
						s.send(p, s.ports, i, kind(k))
					}
				}
			}
		}
	}
}

func (s *countingSwitch) send(from *port, receivers []*port, address int, k kind) {
	from.sent = append(slices.DeleteFunc(from.sent, func(t time.Time) bool { return s.now.Sub(t) >= time.Second }), s.now)
	if len(from.sent) >= 10 {
		s.t.Fatalf("with %d addresses, %s sent %d packets in a second", len(from.entries), from.name, len(from.sent))
	}
	for _, to := range receivers {
		e := to.entries[address]
		if to == from || to.off {
			continue
		}
		if k != announcement && e.contest.holding {
			s.send(to, []*port{from}, address, announcement)
		}
		if k != probe && !to.stopped {
			m := claim{from: from.name, offer: k == offer, stronger: from.name < to.name}
			to.pacer.hear(s.now, e, to.entries, m, time.Duration(len(to.entries))*announceInterval)
		}
	}
}

func TestManyAddressesStayBelowTenPacketsASecond(t *testing.T) {
	t.Parallel()
	all, none, one := func(n int) int { return n }, func(int) int { return 0 }, func(int) int { return 1 }
	for name, c := range map[string]struct {
		event  func(*countingSwitch, *port)
		within time.Duration
		moved  func(addresses int) int
	}{
		"at rest":           {func(*countingSwitch, *port) {}, time.Minute, none},
		"the holder fails":  {func(_ *countingSwitch, p *port) { p.off = true }, 4500 * time.Millisecond, all},
		"the holder leaves": {func(_ *countingSwitch, p *port) { p.willing = false }, leaveTimeout, all},
		"kelp restarts":     {func(s *countingSwitch, p *port) { p.stopped = true; s.run(time.Minute); p.stopped = false }, time.Minute, none},
		"the API's expires": {func(_ *countingSwitch, p *port) { p.stopped, p.entries[0].contest.holding = true, false }, 6 * time.Second, one},
	} {
		t.Run(name, func(t *testing.T) {
			for _, addresses := range []int{1, 2, 4, 11, 24} {
				s := newSwitch(t, addresses)
				c.event(s, s.ports[0])
				for _, period := range []time.Duration{c.within, time.Minute} {
					s.run(period)
					kept, moved := s.ports[0].held(), s.ports[1].held()+s.ports[2].held()+s.ports[3].held()
					if moved != c.moved(addresses) || kept+moved != addresses {
						t.Errorf("of %d addresses, %d stayed and %d moved after %s", addresses, kept, moved, period)
					}
				}
			}
		})
	}
}
