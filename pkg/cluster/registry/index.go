package registry

import (
	"net/netip"
	"slices"
	"strings"
)

// index finds machines by name and address.
type index struct {
	machines map[string]Machine
	// ranges has the names of the machines that have an address or a pod CIDR, the newest last. Two
	// machines have the same one for a moment if it moves from one to the other.
	ranges map[netip.Prefix][]string
	bits   []int // the lengths of the ranges, the longest first
}

func newIndex(machines map[string]Machine) index {
	i := index{machines: map[string]Machine{}, ranges: map[netip.Prefix][]string{}}
	for _, m := range machines {
		i.add(m)
	}
	return i
}

// rangesOf returns the addresses and pod CIDRs of a machine that belongs to the cluster.
func rangesOf(m Machine) []netip.Prefix {
	if m.State != Joined {
		return nil
	}
	var ranges []netip.Prefix
	for _, r := range m.Assigned.PodCIDRs {
		ranges = append(ranges, r.Masked())
	}
	for _, a := range m.Addresses {
		ranges = append(ranges, netip.PrefixFrom(a, a.BitLen()))
	}
	return ranges
}

func (i *index) add(m Machine) {
	i.machines[m.Name] = m
	for _, r := range rangesOf(m) {
		i.ranges[r] = append(i.ranges[r], m.Name)
		if !slices.Contains(i.bits, r.Bits()) {
			i.bits = append(i.bits, r.Bits())
			slices.SortFunc(i.bits, func(a, b int) int { return b - a })
		}
	}
}

func (i *index) remove(m Machine) {
	delete(i.machines, m.Name)
	for _, r := range rangesOf(m) {
		names := slices.DeleteFunc(i.ranges[r], func(name string) bool { return name == m.Name })
		if i.ranges[r] = names; len(names) == 0 {
			delete(i.ranges, r)
		}
	}
}

// owner returns the machine that has exactly this range.
func (i *index) owner(r netip.Prefix) (Machine, bool) {
	names := i.ranges[r]
	if len(names) == 0 {
		return Machine{}, false
	}
	return i.machines[names[len(names)-1]], true
}

// find returns the machine whose smallest range contains an address.
func (i *index) find(address netip.Addr) (Machine, bool) {
	for _, bits := range i.bits {
		r, err := address.Prefix(bits)
		if err != nil {
			continue // a length of IPv6
		}
		if m, found := i.owner(r); found {
			return m, true
		}
	}
	return Machine{}, false
}

func (i *index) servers() []Machine {
	return i.sorted(func(m Machine) bool { return m.Role == Server })
}

// sorted returns the machines for which want returns true, sorted by name. It is never nil.
func (i *index) sorted(want func(Machine) bool) []Machine {
	found := []Machine{}
	for _, m := range i.machines {
		if want(m) {
			found = append(found, m)
		}
	}
	slices.SortFunc(found, func(a, b Machine) int { return strings.Compare(a.Name, b.Name) })
	return found
}
