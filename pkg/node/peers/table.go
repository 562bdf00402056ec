package peers

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

// State is what this node knows about another one.
type State string

// The states of a peer.
const (
	Unknown State = "unknown" // it has never answered this process, or probes are disabled
	Alive   State = "alive"   // its kernel answers
	Silent  State = "silent"  // its kernel has answered before, and not for about 3 seconds
)

const (
	// interval is the pause between rounds.
	interval = 250 * time.Millisecond
	// stall is the time between rounds from which this process distrusts its own counts.
	stall = 1500 * time.Millisecond
	// routineRounds is the least number of rounds between the probes of a peer that is no suspect.
	routineRounds = 2
	// maxRoutine and maxSuspects limit the probes of a round.
	maxRoutine, maxSuspects = 16, 8
	// tcpAfter, podAfter and silentAfter are numbers of probes in a row without an answer.
	tcpAfter, podAfter, silentAfter = 3, 5, 10
	// tcpEvery is how many probes of a peer that is not alive include one with TCP.
	tcpEvery = 8
	// patience is the number of rounds in which a new peer should answer. Kubernetes notices a dead one sooner.
	patience = int(75 * time.Second / interval)
)

// peer is another node.
type peer struct {
	name    string
	address netip.AddrPort // of its kubelet
	state   State
	missed  int       // probes since its last answer
	due     int       // the earliest round of its next routine probe
	added   int       // the round in which it appeared
	lost    time.Time // when it last became Silent
}

// probe is an echo request, and possibly TCP connections to the kubelet and to a pod.
type probe struct {
	node     string
	address  netip.AddrPort
	tcp, pod bool
}

func (p *peer) suspect() bool { return p.state == Alive && p.missed > 0 }

func (p *peer) needsTCP() bool {
	if p.state == Alive {
		return p.missed >= tcpAfter
	}
	return p.missed%tcpEvery == tcpAfter
}

// needsPod is false for a peer that has never answered: it would fall silent when its pods end.
func (p *peer) needsPod() bool { return p.state != Unknown && p.missed >= podAfter && p.needsTCP() }

// table decides which peers are probed, and what their states are. It counts probes instead of time,
// so a peer is not blamed for rounds that did not happen.
type table struct {
	peers  []*peer
	byName map[string]*peer
	round  int
	cursor int // the last peer that had its turn for a routine probe
}

// setPeers sets the addresses by the names of nodes. A peer with a new address is Unknown.
func (t *table) setPeers(addresses map[string]netip.AddrPort) {
	old := t.byName
	t.peers, t.byName = nil, make(map[string]*peer, len(addresses))
	for name, address := range addresses {
		p := old[name]
		if p == nil || p.address != address {
			p = &peer{name: name, address: address, state: Unknown, added: t.round}
		}
		t.peers, t.byName[name] = append(t.peers, p), p
	}
	slices.SortFunc(t.peers, func(a, b *peer) int { return cmp.Compare(a.name, b.name) })
}

// record takes the addresses that have answered since the last round, and returns the silent nodes.
func (t *table) record(answered sets.Set[netip.Addr], stalled bool) sets.Set[string] {
	silent := sets.New[string]()
	for _, p := range t.peers {
		switch {
		case p.missed > 0 && answered.Has(p.address.Addr()):
			p.state, p.missed = Alive, 0
		case !p.suspect():
		case stalled:
			p.missed = 1
		case p.missed >= silentAfter:
			p.state, p.lost = Silent, time.Now()
		}
		if p.state == Silent {
			silent.Insert(p.name)
		}
	}
	return silent
}

// unanswered returns the peers whose first answer is overdue, and whether any peer has ever answered.
func (t *table) unanswered() (names []string, anyAnswer bool) {
	for _, p := range t.peers {
		if p.state != Unknown {
			anyAnswer = true
		} else if t.round-p.added >= patience && p.missed > tcpAfter+1 {
			names = append(names, p.name)
		}
	}
	return names, anyAnswer
}

// nextRound returns the probes for the oldest suspects, and for the other peers in turn.
func (t *table) nextRound() []probe {
	t.round++
	var chosen []*peer
	for _, p := range t.peers {
		if p.suspect() {
			chosen = append(chosen, p)
		}
	}
	slices.SortFunc(chosen, func(a, b *peer) int { return cmp.Or(b.missed-a.missed, a.due-b.due) })
	chosen = chosen[:min(len(chosen), maxSuspects)]
	for range min(len(t.peers), maxRoutine) {
		t.cursor = (t.cursor + 1) % len(t.peers)
		if p := t.peers[t.cursor]; !p.suspect() && p.due <= t.round {
			chosen = append(chosen, p)
		}
	}
	var probes []probe
	for _, p := range chosen {
		probes = append(probes, probe{node: p.name, address: p.address, tcp: p.needsTCP(), pod: p.needsPod()})
		p.missed, p.due = p.missed+1, t.round+routineRounds
	}
	return probes
}
