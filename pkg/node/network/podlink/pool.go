package podlink

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"
)

const (
	// holdAfterDelete is how long the address of a deleted pod stays unused at least. Other nodes
	// have begun to forget it when the deletion began.
	holdAfterDelete = 30 * time.Second
	// holdAfterBoot is that time for a pod that ended with its node. Other nodes learn of that only
	// when the node and the control plane are back.
	holdAfterBoot = 2 * time.Minute

	// maxReleased limits the history of a large range, in which the position takes much longer to return.
	maxReleased = 1024
)

// pool is the history of a pod CIDR. Addresses that it does not list are assigned first, in their
// order. Then comes the one that has been free for the longest time.
type pool struct {
	CIDR     netip.Prefix `json:"cidr"`
	Position netip.Addr   `json:"position"` // the last assigned address that had no history
	Used     []netip.Addr `json:"used"`
	Released []released   `json:"released"` // the oldest first
}

type released struct {
	Address   netip.Addr `json:"address"`
	HeldUntil time.Time  `json:"heldUntil"`
}

// newPool returns the history of a range whose past is unknown. It begins where host-local is, or at
// a random address: another machine may have had the range.
func newPool(cidr netip.Prefix, seen reservations) *pool {
	p := &pool{CIDR: cidr.Masked(), Position: cidr.Masked().Addr()}
	if i := slices.IndexFunc(seen.positions, cidr.Contains); i >= 0 {
		p.Position = seen.positions[i]
		return p
	}
	const maxRandomBits = 16
	for range rand.N(1 << min(cidr.Addr().BitLen()-cidr.Bits(), maxRandomBits)) {
		p.Position = p.Position.Next()
	}
	return p
}

// observe updates the history from the addresses that are reserved now.
func (p *pool) observe(seen reservations, now time.Time) {
	hold := holdAfterDelete
	if seen.noneSinceBoot() {
		hold = holdAfterBoot
	}
	before := p.Used
	p.Used = nil
	for _, a := range seen.addresses {
		if p.CIDR.Contains(a) {
			p.use(a)
		}
	}
	for _, a := range before {
		p.release(a, now.Add(hold))
	}
	for i, r := range p.Released {
		if r.HeldUntil.Sub(now) > holdAfterBoot { // the clock was set back
			p.Released[i].HeldUntil = now.Add(holdAfterBoot)
		}
	}
}

func (p *pool) use(a netip.Addr) {
	p.forget(a)
	p.Used = append(p.Used, a)
}

// release makes an address the last one to be assigned, unless it is used or not in the range.
func (p *pool) release(a netip.Addr, heldUntil time.Time) {
	if !p.assignable(a) || slices.Contains(p.Used, a) {
		return
	}
	p.forget(a)
	p.Released = append(p.Released, released{a, heldUntil})
	p.Released = p.Released[max(0, len(p.Released)-maxReleased):]
}

func (p *pool) forget(a netip.Addr) {
	p.Released = slices.DeleteFunc(p.Released, func(r released) bool { return r.Address == a })
}

// take records that a new pod has the address that next has returned.
func (p *pool) take(a netip.Addr) {
	if !slices.ContainsFunc(p.Released, func(r released) bool { return r.Address == a }) {
		p.Position = a
	}
	p.use(a)
}

// next returns the address for a new pod.
func (p *pool) next(now time.Time) (netip.Addr, error) {
	if a, ok := p.nextUnlisted(); ok {
		return a, nil
	}
	for _, r := range p.Released {
		if !now.Before(r.HeldUntil) {
			return r.Address, nil
		}
	}
	if len(p.Released) == 0 {
		return netip.Addr{}, fmt.Errorf("no IP addresses available in range %s", p.CIDR)
	}
	return netip.Addr{}, fmt.Errorf("no IP addresses available in range %s yet: other nodes may still send the traffic of earlier pods to the %d free ones", p.CIDR, len(p.Released))
}

// nextUnlisted returns the first address after the position that has no history.
func (p *pool) nextUnlisted() (netip.Addr, bool) {
	listed := map[netip.Addr]bool{}
	for _, a := range p.Used {
		listed[a] = true
	}
	for _, r := range p.Released {
		listed[r.Address] = true
	}
	const special = 3 // the addresses that are not assignable
	a := p.Position
	for range len(listed) + special + 1 {
		a = a.Next()
		if !p.CIDR.Contains(a) {
			a = p.CIDR.Addr()
		}
		if p.assignable(a) && !listed[a] {
			return a, true
		}
	}
	return netip.Addr{}, false
}

// assignable reports whether a pod can have an address: not the first, the node's, or the last.
func (p *pool) assignable(a netip.Addr) bool {
	node := p.CIDR.Addr().Next()
	return node.Less(a) && p.CIDR.Contains(a.Next())
}
