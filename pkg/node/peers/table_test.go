package peers

import (
	"math/rand/v2"
	"net/netip"
	"strconv"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
)

func tableOf(peers int) *table {
	addresses := map[string]netip.AddrPort{}
	for i := range peers {
		addresses[strconv.Itoa(i)] = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 10250)
	}
	t := &table{}
	t.setPeers(addresses)
	return t
}

// simulate runs rounds, and returns the nodes that were silent after any of them.
func simulate(t *testing.T, peers *table, rounds int, stalled bool, answers func(probe) bool) sets.Set[string] {
	t.Helper()
	silent := sets.New[string]()
	for range rounds {
		answered, probes := sets.New[netip.Addr](), peers.nextRound()
		if len(probes) > maxRoutine+maxSuspects {
			t.Fatalf("a round has %d probes", len(probes))
		}
		for _, p := range probes {
			if answers(p) {
				answered.Insert(p.address.Addr())
			}
		}
		silent = silent.Union(peers.record(answered, stalled))
	}
	return silent
}

func always(probe) bool { return true }
func never(probe) bool  { return false }

func TestOnlyLostPeersAreSilent(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	lossy := func(probe) bool { return random.Float64() < 0.9*0.9 }
	allButOne := func(p probe) bool { return p.address.Addr() != netip.MustParseAddr("10.0.0.1") }
	for _, c := range []struct {
		name          string
		peers, rounds int
		before, after func(probe) bool
		stalled       bool
		silent        int
	}{
		{"a lost peer", 2, 12, always, allButOne, false, 1},
		{"a lost peer of 1,000", 1000, 75, always, allButOne, false, 1},
		{"many lost peers", 100, 140, always, never, false, 100},
		{"a short interruption", 2, 8, always, never, false, 0},
		{"no answer ever", 2, 100, never, never, false, 0},
		{"a process that stalls", 2, 100, always, never, true, 0},
		{"dropped ICMP", 1000, 1000, always, func(p probe) bool { return p.tcp }, false, 0},
		{"only pods answer", 1000, 1000, always, func(p probe) bool { return p.pod }, false, 0},
		{"only pods ever answered, and end", 2, 100, func(p probe) bool { return p.pod }, never, false, 0},
		{"an hour with 10 % loss in each direction", 5, 14400, always, lossy, false, 0},
	} {
		peers := tableOf(c.peers)
		simulate(t, peers, 100, false, c.before)
		if silent := simulate(t, peers, c.rounds, c.stalled, c.after); len(silent) != c.silent {
			t.Errorf("%s: %d peers were silent, want %d", c.name, len(silent), c.silent)
		}
		simulate(t, peers, 200, false, always)
		if state := peers.byName["1"].state; state != Alive {
			t.Errorf("%s: a peer that answers again is %s", c.name, state)
		}
	}
}
