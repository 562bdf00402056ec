package peers

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
)

func tableOf(peers int) *table {
	places := map[string]place{}
	for i := range peers {
		address := netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})
		pods := netip.AddrFrom4([4]byte{11, byte(i >> 8), byte(i), 0})
		places[strconv.Itoa(i)] = place{address: netip.AddrPortFrom(address, 10250), pods: netip.PrefixFrom(pods, 24)}
	}
	t := &table{podsAnswer: true}
	t.setPeers(places)
	t.podsOf = func(node string) []Pod {
		first := places[node].pods.Addr().Next()
		return []Pod{{Address: netip.AddrPortFrom(first, 80), Own: true}, {Address: netip.AddrPortFrom(first.Next(), 5432)}}
	}
	return t
}

// reply returns the answers of some kinds to a probe.
func reply(p probe, kinds ...answerKind) []answer {
	var list []answer
	for _, kind := range kinds {
		nudged := kind == programRuns || kind == programIsMute
		if (kind != podAnswers || p.pod.IsValid()) && (!nudged || p.nudge.IsValid()) {
			list = append(list, answer{kind: kind, node: p.address.Addr(), from: p.address.Addr(), pod: p.pod.Addr()})
		}
	}
	return list
}

// with returns peers that give answers of some kinds.
func with(kinds ...answerKind) func(probe) []answer {
	return func(p probe) []answer { return reply(p, kinds...) }
}

var (
	always = with(machineAnswers, podAnswers, kelpSpeaks)
	never  = with()
)

// except returns healthy peers, but for the one with the name "1".
func except(answers func(probe) []answer) func(probe) []answer {
	return func(p probe) []answer {
		if p.node == "1" {
			return answers(p)
		}
		return always(p)
	}
}

// simulate runs rounds, and returns the nodes that were avoided after any of them.
func simulate(t *testing.T, peers *table, rounds int, stalled bool, answers func(probe) []answer) sets.Set[string] {
	t.Helper()
	avoided := sets.New[string]()
	for range rounds {
		probes := peers.nextRound()
		if len(probes) > maxRoutine+maxSuspects {
			t.Fatalf("a round has %d probes", len(probes))
		}
		var answered []answer
		for _, p := range probes {
			answered = append(answered, answers(p)...)
		}
		for _, p := range peers.record(answered, stalled) {
			avoided.Insert(p.name)
		}
	}
	return avoided
}

func TestOnlyPeersThatDoNotServeAreAvoided(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	lossy := func(p probe) []answer {
		return slices.DeleteFunc(reply(p, machineAnswers, podAnswers, kelpSpeaks, programRuns), func(answer) bool { return random.Float64() > 0.9*0.9 })
	}
	onlyTCP := func(p probe) []answer {
		return slices.DeleteFunc(always(p), func(a answer) bool { return !(a.kind == machineAnswers && p.tcp || a.kind == podAnswers && p.podTCP) })
	}
	onePod := func(p probe) []answer {
		return slices.DeleteFunc(always(p), func(a answer) bool { return a.kind == podAnswers && p.pod.Port() == 80 })
	}
	for _, c := range []struct {
		name          string
		peers, rounds int
		before, after func(probe) []answer
		stalled       bool
		avoided       int
		state         State // of the peer "1"
	}{
		{"a lost peer", 2, 12, always, except(never), false, 1, Silent},
		{"a lost peer of 1,000", 1000, 75, always, except(never), false, 1, Silent},
		{"many lost peers", 100, 140, always, never, false, 100, Silent},
		{"a peer that only sends", 2, 12, always, except(with(kelpSpeaks)), false, 1, Silent},
		{"a peer that stays off", 2, 1, except(never), except(never), false, 1, Silent},
		{"a broken pod network", 2, 12, always, except(with(machineAnswers, kelpSpeaks)), false, 1, Alive},
		{"a broken pod network of 1,000", 1000, 75, always, except(with(machineAnswers, kelpSpeaks)), false, 1, Alive},
		{"a reboot without pods", 2, 1, except(with(machineAnswers)), except(with(machineAnswers)), false, 1, Alive},
		{"frozen processes", 2, 28, always, except(with(machineAnswers, podAnswers, programIsMute)), false, 1, Alive},
		{"only kelp is frozen", 2, 400, always, except(with(machineAnswers, podAnswers, programRuns)), false, 0, Alive},
		{"kelp is stopped", 2, 400, always, except(with(machineAnswers, podAnswers)), false, 0, Alive},
		{"a peer of format 4", 2, 400, with(machineAnswers, podAnswers), with(machineAnswers, podAnswers, programIsMute), false, 0, Alive},
		{"one pod has ended", 2, 400, always, onePod, false, 0, Alive},
		{"a short interruption", 2, 8, always, never, false, 0, Alive},
		{"a process that stalls", 2, 100, always, never, true, 0, Alive},
		{"dropped ICMP", 1000, 1000, onlyTCP, onlyTCP, false, 0, Alive},
		{"only pods answer", 1000, 1000, always, with(podAnswers), false, 0, Alive},
		{"only pods ever answered", 2, 100, except(with(podAnswers)), except(with(podAnswers)), false, 0, Unknown},
		{"an hour with 10 % loss in each direction", 5, 14400, always, lossy, false, 0, Alive},
	} {
		peers := tableOf(c.peers)
		simulate(t, peers, max(100, c.peers), false, c.before)
		avoided := simulate(t, peers, c.rounds, c.stalled, c.after)
		if state := peers.byName["1"].state; len(avoided) != c.avoided || state != c.state {
			t.Errorf("%s: %d peers were avoided, and one is %s; want %d and %s", c.name, len(avoided), state, c.avoided, c.state)
		}
		simulate(t, peers, 200, false, always)
		if p := peers.byName["1"]; p.state != Alive || p.fault() != "" {
			t.Errorf("%s: a peer that answers again is %s, with the fault %q", c.name, p.state, p.fault())
		}
	}
}

func TestNoPeerIsSilentIfNoneEverAnswered(t *testing.T) {
	t.Parallel()
	peers := tableOf(2)
	simulate(t, peers, 100, false, never)
	if state := peers.byName["1"].state; state != Unknown {
		t.Errorf("the peer is %s", state)
	}
}

func TestPodsBehindPolicyOfAnotherProgramCountOnlyAfterAnswer(t *testing.T) {
	t.Parallel()
	peers := tableOf(2)
	peers.podsAnswer = false
	unanswered := with(machineAnswers, kelpSpeaks)
	if avoided := simulate(t, peers, 100, false, except(unanswered)); len(avoided) > 0 {
		t.Errorf("avoided %v, whose pods have never answered", avoided)
	}
	if avoided := simulate(t, peers, 100, false, unanswered); !avoided.Equal(sets.New("0")) {
		t.Errorf("avoided %v, want the peer whose pod no longer answers", avoided)
	}
}

func TestStandingShowsWhoseFaultItIs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		other            rumor // of the peer "0"
		impaired, unable bool
	}{
		"the other misses it, too": {rumor{valid: true, avoided: []nodeID{idOf("1")}}, false, true},
		"the other reaches it":     {rumor{valid: true}, true, false},
		"the other has no opinion": {rumor{}, false, false},
	} {
		peers := tableOf(2)
		simulate(t, peers, 100, false, always)
		peers.compare(nil)
		var s Standing
		for round := range 40 {
			var answers []answer
			for _, p := range peers.nextRound() {
				for _, a := range except(never)(p) {
					a.rumor = c.other
					answers = append(answers, a)
				}
			}
			s = peers.compare(peers.record(answers, false))
			if s.Impaired && round < silentAfter+differRounds {
				t.Errorf("%s: impaired in round %d, before the other could notice", name, round)
			}
		}
		if s.Impaired != c.impaired || s.Unable.Has("1") != c.unable {
			t.Errorf("%s: the standing is %+v", name, s)
		}
	}
}

func TestLiveNodeIsNotAvoidedForSharingItsAddressWithAnOldOne(t *testing.T) {
	t.Parallel()
	for range 10 { // the order of a map differs each time
		peers := tableOf(2)
		live := peers.byName["0"].place
		peers.setPeers(map[string]place{"0": live, "1": {address: live.address, pods: peers.byName["1"].pods}})
		simulate(t, peers, 10, false, always)
		if avoided := simulate(t, peers, 100, false, except(with(machineAnswers))); !avoided.Equal(sets.New("1")) {
			t.Fatalf("%v are avoided, want only the node whose pods are gone", sets.List(avoided))
		}
	}
}
