package floating

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// recovery is the simulated time within which the address must be right after a fault of the network.
const recovery = 10 * time.Second

// deafen drops all that a machine would receive.
func (n *network) deafen(m *simulated) {
	n.cut[path{nil, m}] = true
	for _, from := range n.machines {
		n.cut[path{from, m}] = true
	}
}

func (n *network) separate(a, b *simulated) {
	n.cut[path{a, b}] = true
	n.cut[path{b, a}] = true
}

func TestMachineThatReceivesNothingTakesNoAddress(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		n.deafen(n.bestExcept(holder))
		return n.wantUndisturbed(30*time.Second, holder)
	})
}

func TestHolderThatReceivesNothingReleasesAddress(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		n.deafen(holder)
		n.run(recovery)
		return n.wantOneHolderExcept(holder)
	})
}

func TestAddressStaysWhileAnotherMachineHearsHolder(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		if len(n.candidates()) < 3 {
			return nil
		}
		n.separate(holder, n.bestExcept(holder))
		return n.wantUndisturbed(time.Minute, holder)
	})
}

func TestReluctantMachineHasAddressOnlyIfNoOtherCan(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		better := n.bestExcept(holder)
		for _, m := range n.candidates() {
			m.reluctant = m != better
		}
		if none, _ := n.run(settle); none > 0 {
			return fmt.Errorf("no holder for %s", none)
		}
		if err := n.wantHolder(better); err != nil {
			return err
		}
		better.off = true
		n.run(recovery)
		return n.wantOneHolderExcept(better)
	})
}

// informed reports whether a machine can learn that another one has the address: it hears that one, or
// both exchange packets with a third.
func (n *network) informed(m, holder *simulated) bool {
	connected := func(a, b *simulated) bool { return a != b && !n.cut[path{a, b}] && !n.cut[path{b, a}] }
	third := func(c *simulated) bool { return connected(m, c) && connected(c, holder) && !c.assigned }
	return !n.cut[path{holder, m}] || slices.ContainsFunc(n.candidates(), third)
}

// checkHolders returns an error unless the address has a holder that hears somebody, and none that knows
// of a stronger one.
func (n *network) checkHolders() error {
	holders := n.holders(0)
	hearsRouter := func(m *simulated) bool { return !n.cut[path{nil, m}] }
	if len(holders) == 0 && slices.ContainsFunc(n.candidates(), hearsRouter) {
		return errors.New("no holder")
	}
	for i, m := range holders {
		if !hearsRouter(m) {
			return fmt.Errorf("%s has the address, and receives nothing", m.name)
		}
		if slices.ContainsFunc(holders[:i], func(stronger *simulated) bool { return n.informed(m, stronger) }) {
			return fmt.Errorf("the holders are %s", names(holders))
		}
	}
	return nil
}

func TestRandomFaultsOfLinksEndWithOneHolder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		n := newNetwork(seed, 3+int(seed%3))
		n.run(settle)
		for range 6 {
			clear(n.cut)
			var faults []string
			for range 1 + n.random.IntN(3) {
				order := n.random.Perm(len(n.candidates()))
				a := n.machines[order[0]]
				b := n.machines[order[1]]
				switch n.random.IntN(5) {
				case 0:
					n.deafen(a)
					faults = append(faults, a.name+" is deaf")
				case 1, 2:
					n.separate(a, b)
					faults = append(faults, a.name+" and "+b.name+" are separate")
				default:
					n.cut[path{a, b}] = true
					faults = append(faults, b.name+" does not hear "+a.name)
				}
			}
			n.run(recovery + hearsayDelay)
			before := names(n.holders(0))
			n.run(recovery)
			if err := n.checkHolders(); err != nil {
				t.Fatalf("seed %d: %v after %q", seed, err, faults)
			}
			if after := names(n.holders(0)); after != before {
				t.Fatalf("seed %d: the address moved from %s to %s after %q", seed, before, after, faults)
			}
		}
	}
}

// party is a machine in a dispute.
type party struct {
	name     string
	status   Status
	disputes disputes
	report   Report
	running  bool
}

// exchange lets running parties read and write their reports for some seconds, and yield.
func exchange(now *time.Time, seconds int, parties ...*party) {
	address := Address{IP: simulatedIP}
	for _, p := range parties {
		address.Candidates = append(address.Candidates, Candidate{Node: p.name})
	}
	read := func(r reporter) Report { return parties[address.rankOf(r.node)].report }
	for range seconds {
		*now = now.Add(beatInterval)
		for _, p := range parties {
			if !p.running {
				continue
			}
			if claims, _ := p.disputes.observe(*now, p.name, []target{{Address: address}}, []Status{p.status}, read); len(claims) > 0 {
				p.status = Status{Address: simulatedIP, Node: claims[0].holder.Node, Reported: true}
			}
			p.report = Report{Ranges: []netip.Prefix{netip.PrefixFrom(simulatedIP, 32)}, Beat: p.disputes.beat}.withHeld(p.name, []Status{p.status})
		}
	}
}

func TestHolderYieldsOnlyToReportThatKeepsChanging(t *testing.T) {
	t.Parallel()
	for _, strongerRuns := range []bool{true, false} {
		order := ranked(simulatedIP, []Candidate{{Node: "a"}, {Node: "b"}})
		holder := func(name string) *party {
			return &party{name: name, running: true, status: Status{Address: simulatedIP, Node: name}}
		}
		stronger := holder(order[0].Node)
		weaker := holder(order[1].Node)
		now := time.Unix(1e9, 0)
		exchange(&now, 10, stronger)
		stronger.running = strongerRuns
		exchange(&now, 5, stronger, weaker)
		if stronger.status.Reported || weaker.status.Reported != strongerRuns {
			t.Errorf("the stronger runs: %t; it has yielded: %t, and the weaker: %t", strongerRuns, stronger.status.Reported, weaker.status.Reported)
		}

		weaker.status = Status{Address: simulatedIP, Node: stronger.name} // it hears that one again
		exchange(&now, 10, stronger, weaker)
		beats := stronger.report.Beat + weaker.report.Beat
		exchange(&now, 10, stronger, weaker)
		if stronger.report.Beat+weaker.report.Beat != beats {
			t.Errorf("the stronger runs: %t; the reports keep changing after the dispute", strongerRuns)
		}
	}
}
