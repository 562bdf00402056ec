package floating

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// settle is the simulated time within which the address must have one holder after any event.
const settle = 5 * time.Second

// forSeeds calls test with networks of two to seven candidates, one of which has the address.
func forSeeds(t *testing.T, test func(n *network, holder *simulated) error) {
	t.Helper()
	for seed := range uint64(60) {
		n := newNetwork(seed, 2+int(seed%6))
		holder := n.candidates()[n.random.IntN(len(n.candidates()))]
		for _, m := range n.candidates() {
			m.willing = m == holder
		}
		n.run(settle + time.Duration(n.random.Int64N(int64(checkInterval))))
		for _, m := range n.candidates() {
			m.willing = true
		}
		err := n.wantHolder(holder)
		if err == nil {
			err = test(n, holder)
		}
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func names(machines []*simulated) string {
	var list []string
	for _, m := range machines {
		list = append(list, m.name)
	}
	return "[" + strings.Join(list, " ") + "]"
}

func (n *network) wantHolder(want *simulated) error {
	if got := n.holders(want.segment); len(got) != 1 || got[0] != want {
		return fmt.Errorf("the holders are %s, want %s", names(got), want.name)
	}
	return nil
}

// wantUndisturbed simulates a period, in which the address must stay where it is.
func (n *network) wantUndisturbed(period time.Duration, holder *simulated) error {
	if none, several := n.run(period); none+several > 0 {
		return fmt.Errorf("no holder for %s, and several for %s", none, several)
	}
	return n.wantHolder(holder)
}

// wantOneHolderExcept is like wantUndisturbed, for any holder but one machine. After responses to
// their probes, the candidates do not notice the silence at the same time.
func (n *network) wantOneHolderExcept(not *simulated) error {
	holders := n.holders(0)
	if len(holders) != 1 || holders[0] == not {
		return fmt.Errorf("the holders are %s", names(holders))
	}
	return n.wantUndisturbed(settle, holders[0])
}

// bestExcept returns the candidate with the highest rank but one machine.
func (n *network) bestExcept(not *simulated) *simulated {
	return n.machines[slices.IndexFunc(n.machines, func(m *simulated) bool { return m != not })]
}

func TestNextRankTakesTheAddressOfAFailedHolder(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		holder.off = true
		if none, several := n.run(2 * settle); none > 3*time.Second || several > 0 {
			return fmt.Errorf("no holder for %s, and several for %s", none, several)
		}
		holder.off = false // it does not take the address back
		return n.wantUndisturbed(2*settle, n.bestExcept(holder))
	})
}

func TestLastCandidateTakesTheAddressInTime(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, _ *simulated) error {
		last := n.candidates()[len(n.candidates())-1]
		for _, m := range n.candidates() {
			m.off = m != last
		}
		if none, _ := n.run(2 * settle); none > 4*time.Second {
			return fmt.Errorf("no holder for %s", none)
		}
		return n.wantHolder(last)
	})
}

func TestAddressStaysWhileKelpRestarts(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		for _, m := range n.candidates() {
			m.stopped = true
			if err := n.wantUndisturbed(20*time.Second, holder); err != nil {
				return err
			}
			n.start(m)
		}
		return n.wantUndisturbed(settle, holder)
	})
}

func TestOfferedAddressMovesWithoutAGap(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		holder.willing = false
		if none, _ := n.run(time.Second); none > 0 {
			return fmt.Errorf("no holder for %s", none)
		}
		return n.wantUndisturbed(settle, n.bestExcept(holder))
	})
}

func TestHolderKeepsTheAddressIfNoCandidateIsReady(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		for _, m := range n.candidates() {
			m.willing = false
		}
		return n.wantUndisturbed(30*time.Second, holder)
	})
}

func TestTwoHoldersBecomeOneAfterAPartition(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		holder.segment = 1
		n.run(settle)
		if len(n.holders(0)) != 1 || len(n.holders(1)) != 1 {
			return fmt.Errorf("the holders are %s and %s", names(n.holders(0)), names(n.holders(1)))
		}
		holder.segment = 0
		if none, several := n.run(settle); none > 0 || several > 1500*time.Millisecond {
			return fmt.Errorf("no holder for %s, and several for %s", none, several)
		}
		return n.wantUndisturbed(settle, n.machines[0])
	})
}

func TestForeignMachineKeepsItsAddress(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, _ *simulated) error {
		n.foreigner().assigned = true
		n.run(settle)
		for _, m := range n.candidates() {
			if got := m.contest.holder(n.now); got != "foreign" {
				return fmt.Errorf("%s reports the holder %q", m.name, got)
			}
			n.start(m)
		}
		if err := n.wantUndisturbed(20*time.Second, n.foreigner()); err != nil {
			return err
		}
		n.foreigner().assigned = false
		n.run(settle)
		return n.wantOneHolderExcept(n.foreigner())
	})
}

func TestRemovedAddressComesBack(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		holder.assigned = false
		n.run(2 * tick)
		return n.wantUndisturbed(settle, holder)
	})
}

func TestHolderThatHungDoesNotTakeTheAddressBack(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		holder.stopped, holder.expires = true, n.now.Add(apiLifetime)
		n.run(apiLifetime + settle)
		holder.stopped = false
		return n.wantOneHolderExcept(holder)
	})
}

func TestLostPacketsDoNotMoveTheAddress(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, holder *simulated) error {
		n.loss = 0.02
		return n.wantUndisturbed(time.Minute, holder)
	})
}

func TestOnlyTheHolderSendsPackets(t *testing.T) {
	t.Parallel()
	forSeeds(t, func(n *network, _ *simulated) error {
		n.sent = 0
		if n.run(time.Minute); n.sent > 110 {
			return fmt.Errorf("%d packets in a minute", n.sent)
		}
		return nil
	})
}

// disturb causes a random event, and returns its description.
func (n *network) disturb() string {
	m := n.candidates()[n.random.IntN(len(n.candidates()))]
	switch n.random.IntN(7) {
	case 0:
		m.off = !m.off
		m.assigned = m.assigned && !m.off
	case 1:
		m.segment = 1 - m.segment
	case 2:
		m.willing = !m.willing
	case 3:
		m.assigned = false
	case 4:
		m.stopped = true
	case 5:
		n.start(m)
	case 6:
		m = n.foreigner()
		m.assigned = !m.assigned && n.random.IntN(2) == 0
	}
	return fmt.Sprintf("%s %s: off %t, segment %d, willing %t, stopped %t, assigned %t", n.now.Format(time.StampMilli), m.name, m.off, m.segment, m.willing, m.stopped, m.assigned)
}

// checkSegment returns an error unless the machines in a segment have agreed on a holder.
func (n *network) checkSegment(segment int) error {
	holders := n.holders(segment)
	able := slices.ContainsFunc(n.candidates(), func(m *simulated) bool { return m.segment == segment && !m.off && !m.stopped && m.willing })
	running := slices.IndexFunc(holders, func(m *simulated) bool { return !m.stopped })
	switch {
	case len(holders) > 1 && running >= 0: // the others cannot release it
		return fmt.Errorf("segment %d has the holders %s", segment, names(holders))
	case able && len(holders) == 0:
		return fmt.Errorf("segment %d has no holder", segment)
	case able && running >= 0 && !holders[running].willing:
		return fmt.Errorf("%s has the address, and cannot serve it", holders[running].name)
	}
	return nil
}

func TestRandomEventsEndWithOneHolder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(150) {
		n := newNetwork(seed, 2+int(seed%4))
		var events []string
		for range 12 {
			for range 1 + n.random.IntN(3) {
				events = append(events, n.disturb())
				n.run(time.Duration(n.random.Int64N(int64(3 * time.Second))))
			}
			for _, m := range n.candidates() { // an expiry would be another event
				m.expires = n.now.Add(serviceLifetime)
			}
			n.run(2 * settle)
			before := names(n.holders(0)) + names(n.holders(1))
			n.run(settle)
			if after := names(n.holders(0)) + names(n.holders(1)); after != before {
				t.Fatalf("seed %d: the address moved from %s to %s after:\n%s", seed, before, after, strings.Join(events, "\n"))
			}
			for segment := range 2 {
				if err := n.checkSegment(segment); err != nil {
					t.Fatalf("seed %d: %v after:\n%s", seed, err, strings.Join(events, "\n"))
				}
			}
		}
	}
}
