package peers

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

const (
	// matureRounds is the number of rounds, in addition to two cycles, after which a node has an opinion.
	matureRounds = 40
	// differRounds is how many rounds, in addition to two cycles, others may need to notice the same fault.
	differRounds = 12
)

// Standing is how this node compares to the others on its link. It is the zero value in a healthy cluster.
type Standing struct {
	// Impaired is whether this node avoids one that another node reaches. Visitors are better off there.
	Impaired bool
	// Unable are the nodes that serve nobody: they are frozen, or a majority of the nodes misses them.
	Unable sets.Set[string]
}

// rumor returns what this node tells others.
func (t *table) rumor(avoided []*peer) rumor {
	if t.round < matureRounds+2*t.cycle() || len(avoided) > maxRumor {
		return rumor{}
	}
	r := rumor{valid: true}
	for _, p := range avoided {
		r.avoided = append(r.avoided, idOf(p.name))
	}
	return r
}

// compare returns the standing of this node. Call it once in each round.
func (t *table) compare(avoided []*peer) Standing {
	if len(avoided) == 0 {
		t.agreed = t.round
		return Standing{}
	}
	var members []*peer
	alive := 1
	for _, p := range t.peers {
		if p.voice.rumor.valid && !p.voice.quiet(t.round, t.cycle()) {
			members = append(members, p)
		}
		if p.state == Alive {
			alive++
		}
	}
	s := Standing{Unable: sets.New[string]()}
	differs := false
	for _, p := range avoided[:min(len(avoided), maxRumor+1)] {
		agreeing, reaching := opinionsOf(p, members)
		differs = differs || reaching > 0
		missed := p.state == Silent && agreeing > 0 && reaching == 0 && 2*alive > len(t.peers)+1
		if missed || p.voice.frozen() {
			s.Unable.Insert(p.name)
		}
	}
	if !differs {
		t.agreed = t.round
	}
	s.Impaired = t.round-t.agreed > differRounds+2*t.cycle()
	return s
}

// opinionsOf counts the other members that avoid a peer, and those that do not.
func opinionsOf(p *peer, members []*peer) (agreeing, reaching int) {
	id := idOf(p.name)
	for _, m := range members {
		switch {
		case m == p:
		case slices.Contains(m.voice.rumor.avoided, id):
			agreeing++
		default:
			reaching++
		}
	}
	return agreeing, reaching
}
