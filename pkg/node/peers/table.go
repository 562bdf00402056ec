package peers

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// State is what this node knows about the machine of another one.
type State string

// The states of a peer.
const (
	Unknown State = "unknown" // it has never answered this process, or probes are disabled
	Alive   State = "alive"   // its kernel answers
	Silent  State = "silent"  // its kernel has not answered for about 3 seconds, or never while others do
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
	// tcpAfter and silentAfter are numbers of probes in a row without an answer.
	tcpAfter, silentAfter = 3, 10
	// tcpEvery is how many probes of a peer that is not alive include one with TCP.
	tcpEvery = 8
	// patience is the number of rounds in which a new peer should answer. Kubernetes notices a dead one sooner.
	patience = int(75 * time.Second / interval)
)

// place is where a node is.
type place struct {
	address netip.AddrPort // of its kubelet
	pods    netip.Prefix   // invalid if its pods have other addresses
}

// peer is another node.
type peer struct {
	name string
	place
	state    State
	answered bool      // whether its own address ever has; it would otherwise fall silent when its pods end
	missed   int       // probes since its last answer
	absent   int       // probes since any sign of life
	due      int       // the earliest round of its next routine probe
	added    int       // the round in which it appeared
	lost     time.Time // when it last became Silent
	path     path
	voice    voice
}

// probe is an echo request to a machine, and possibly more.
type probe struct {
	node    string
	address netip.AddrPort
	pod     netip.AddrPort // gets an echo request, too
	nudge   netip.AddrPort
	// The kubelet and the pod also get a connection.
	tcp, podTCP bool
}

func (p *peer) machineIsSuspect() bool { return p.state == Alive && p.missed > 0 }

func (p *peer) suspect() bool { return p.machineIsSuspect() || p.state != Silent && p.path.suspect() }

func (p *peer) needsTCP() bool {
	if p.state == Alive {
		return p.missed >= tcpAfter
	}
	return p.missed%tcpEvery == tcpAfter
}

// gave reports whether an answer for the peer's address is from its machine or one of its own pods.
func (p *peer) gave(a answer) bool {
	if a.kind == podAnswers && !p.pods.Contains(a.pod) {
		return false
	}
	return a.from == a.node || p.pods.Contains(a.from)
}

// fault returns why the pods of the peer are avoided, or "".
func (p *peer) fault() string {
	switch {
	case p.state == Silent:
		return "its machine does not answer"
	case p.path.blocked:
		return "none of its pods answers"
	case p.voice.frozen():
		return "its processes are frozen"
	}
	return ""
}

// table decides which peers are probed, and what their states are. It counts probes instead of time,
// so a peer is not blamed for rounds that did not happen.
type table struct {
	// podsOf returns the pods of a peer, those of kelp first. It is nil without kube-proxy.
	podsOf func(node string) []Pod
	// podsAnswer is whether each pod that can be reached answers a probe.
	podsAnswer bool

	peers     []*peer
	byName    map[string]*peer
	byAddress map[netip.Addr][]*peer // a Node that is off keeps its address, which DHCP can give to another
	round     int
	cursor    int // the last peer that had its turn for a routine probe
	agreed    int // the last round in which no member reached a peer that this node avoids
}

// setPeers sets the places by the names of nodes. A peer with a new address is Unknown.
func (t *table) setPeers(places map[string]place) {
	old := t.byName
	t.peers = nil
	t.byName = make(map[string]*peer, len(places))
	t.byAddress = make(map[netip.Addr][]*peer, len(places))
	for name, at := range places {
		p := old[name]
		if p == nil || p.address != at.address {
			p = &peer{name: name, state: Unknown, added: t.round}
		}
		p.place = at
		t.peers = append(t.peers, p)
		t.byName[name] = p
		t.byAddress[at.address.Addr()] = append(t.byAddress[at.address.Addr()], p)
	}
	slices.SortFunc(t.peers, func(a, b *peer) int { return cmp.Compare(a.name, b.name) })
}

// cycle returns the number of rounds in which a node probes each of its peers.
func (t *table) cycle() int { return max(routineRounds, (len(t.peers)+maxRoutine-1)/maxRoutine) }

// record takes the answers since the last round, and returns the peers to avoid.
func (t *table) record(answers []answer, stalled bool) (avoided []*peer) {
	for _, a := range answers {
		for _, p := range t.byAddress[a.node] {
			if p.gave(a) {
				t.hear(p, a, stalled)
			}
		}
	}
	othersAnswer := slices.ContainsFunc(t.peers, func(p *peer) bool { return p.state == Alive && p.missed == 0 })
	for _, p := range t.peers {
		p.path.judge(stalled)
		switch {
		case stalled && p.state != Silent:
			p.missed = min(p.missed, 1)
			p.absent = 0
		case p.machineIsSuspect() && p.missed >= silentAfter, p.state == Unknown && p.absent >= silentAfter && othersAnswer:
			p.state = Silent
			p.lost = time.Now()
		}
		if p.fault() != "" {
			avoided = append(avoided, p)
		}
	}
	return avoided
}

func (t *table) hear(p *peer, a answer, stalled bool) {
	switch a.kind {
	case machineAnswers:
		p.answered = true
	case podAnswers:
		p.path.answered(a.pod)
	case kelpSpeaks:
		p.voice.hear(t.round, a.rumor)
	case programRuns, programIsMute:
		if p.voice.quiet(t.round, t.cycle()) && !stalled {
			p.voice.nudged(t.round, a.kind == programRuns)
		}
		return
	}
	p.absent = 0
	switch {
	case !p.answered:
		p.state = Unknown
	case a.kind != kelpSpeaks: // it can send without receiving
		p.state = Alive
		p.missed = 0
	}
}

// unanswered returns the peers whose first answer is overdue, and whether any peer has ever answered.
func (t *table) unanswered() (names []string, anyAnswer bool) {
	for _, p := range t.peers {
		if p.answered {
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
	missed := func(p *peer) int {
		if p.machineIsSuspect() {
			return p.missed
		}
		return p.path.missed
	}
	slices.SortFunc(chosen, func(a, b *peer) int { return cmp.Or(missed(b)-missed(a), a.due-b.due) })
	chosen = chosen[:min(len(chosen), maxSuspects)]
	for range min(len(t.peers), maxRoutine) {
		t.cursor = (t.cursor + 1) % len(t.peers)
		if p := t.peers[t.cursor]; !p.suspect() && p.due <= t.round {
			chosen = append(chosen, p)
		}
	}
	var probes []probe
	for _, p := range chosen {
		probes = append(probes, t.probe(p))
	}
	return probes
}

// probe returns the next probe of a peer, and counts it.
func (t *table) probe(p *peer) probe {
	next := probe{node: p.name, address: p.address, tcp: p.needsTCP()}
	pods := t.pods(p)
	next.pod, next.podTCP = p.path.next(pods, t.podsAnswer)
	if p.state == Alive && p.voice.quiet(t.round, t.cycle()) {
		next.nudge = p.voice.nextNudge(t.round, pods)
	}
	p.missed++
	p.absent++
	p.due = t.round + routineRounds
	return next
}

// pods returns the pods in the pod CIDR of a peer. An EndpointSlice can list any address, and another
// machine would answer for that.
func (t *table) pods(p *peer) []Pod {
	if t.podsOf == nil {
		return nil
	}
	pods := t.podsOf(p.name)
	return slices.DeleteFunc(slices.Clone(pods), func(pod Pod) bool { return !p.pods.Contains(pod.Address.Addr()) })
}
