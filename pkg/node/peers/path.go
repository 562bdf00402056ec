package peers

import (
	"net/netip"
	"slices"
)

// Pod is a ready endpoint.
type Pod struct {
	Address netip.AddrPort
	// Own is whether the pod is one of kelp, such as the gateway.
	Own bool
}

// path is what this node knows about the way to the pods of a peer.
type path struct {
	missed  int        // probes since the last answer
	blocked bool       // until a pod answers, or none is left that should
	proven  netip.Addr // the pod that answered last
	turn    int        // of the pods, while none answers
}

func (p *path) suspect() bool { return p.missed > 0 && !p.blocked }

func (p *path) answered(pod netip.Addr) { *p = path{proven: pod} }

// next returns the pod for the next probe, or the zero value, and whether the probe includes TCP. Probes
// without an answer go to the proven pod and to all others in turn. Unless each pod must answer, only the
// silence of the proven one counts: a policy of another program can drop the probes.
func (p *path) next(pods []Pod, mustAnswer bool) (_ netip.AddrPort, tcp bool) {
	if len(pods) == 0 {
		*p = path{}
		return netip.AddrPort{}, false
	}
	i := slices.IndexFunc(pods, func(pod Pod) bool { return pod.Address.Addr() == p.proven })
	counts := i >= 0 || mustAnswer
	if i < 0 || p.missed%2 == 1 {
		i = p.turn % len(pods)
		p.turn++
	}
	if !counts {
		*p = path{turn: p.turn}
		return pods[i].Address, false
	}
	tcp = p.missed >= tcpAfter
	if p.blocked {
		tcp = p.missed%tcpEvery < 2 // of which one goes to the proven pod
	}
	p.missed++
	return pods[i].Address, tcp
}

// judge decides after a round.
func (p *path) judge(stalled bool) {
	switch {
	case !p.suspect():
	case stalled:
		p.missed = 1
	case p.missed >= silentAfter:
		p.blocked = true
	}
}
