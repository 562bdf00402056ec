package floating

import (
	"net/netip"
	"slices"
	"time"
)

// hear passes the packet of another machine to the contest of its address.
func (k *keeper) hear(index int, from *openSocket, p packet) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if slices.Contains(k.host.macs, p.sender) {
		return
	}
	now := time.Now()
	from.ear.hear(now)
	e := k.entries[p.ip]
	switch {
	case e != nil && e.link != index:
	case p.kind == probe:
		if e != nil {
			k.pacer.hearProbe(now, e, p.sender)
		}
	case p.kind == vouch && k.members[p.sender] == "": // other programs fill that field in their own ways
	default:
		k.hearClaim(now, e, p.claim())
	}
}

// hearReported passes on a claim that has come through the API.
func (k *keeper) hearReported(r reported) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if e := k.entries[r.ip]; e != nil && len(r.holder.MACs) > 0 {
		e.contest = e.contest.hear(time.Now(), claim{from: r.holder.MACs[0], stronger: true, source: throughAPI})
	}
}

// hearClaim passes on a claim. The entry is nil if this machine does not follow the address.
func (k *keeper) hearClaim(now time.Time, e *entry, c claim) {
	if slices.Contains(k.host.macs, c.from) {
		return
	}
	if k.standing.Unable.Has(k.members[c.from]) {
		if e != nil {
			e.contest.spoke = time.Time{} // its kernel may have told others, too
		}
		return
	}
	if e != nil {
		sender := e.target.nodeWith(c.from)
		c.stronger = sender == "" || outranks(e.target.IP, sender, k.node)
	}
	k.pacer.hear(now, e, k.all, c, k.round)
}

// rememberMembers notes the MAC addresses of the candidates. A machine that fails soon is none any more.
func (k *keeper) rememberMembers(targets []target) {
	for _, t := range targets {
		for _, c := range t.Candidates {
			for _, mac := range c.MACs {
				k.members[mac] = c.Node
			}
		}
	}
}

// ask sends a question to the neighbor that was asked last, and to all in turn while none responds.
func (k *keeper) ask(s *openSocket, l link, ip netip.Addr) error {
	if s.ear.unanswered > 1 || !s.witness.IsValid() {
		list := witnesses(l, ip, func(mac string) bool { return k.members[mac] != "" })
		if len(list) == 0 {
			return nil
		}
		s.witness = list[max(s.ear.unanswered-2, 0)%len(list)]
	}
	return s.ask(s.witness, l.addressNear(s.witness))
}
