package servicelb

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
)

// OwnAddress is an annotation of Services that gives them an address of
// network.loadBalancerAddresses. Services of a namespace with the same value share it.
const OwnAddress = "kelp.io/own-address"

// pool assigns the addresses of network.loadBalancerAddresses. It works like the nodes' addresses:
// an address can have several Services with different ports. But kelp assigns an address to several
// Services only if they request that.
type pool struct {
	view   view
	ports  map[netip.Addr]inUse  // ports of Services that have an address
	groups map[string]netip.Addr // address by family, namespace and value of OwnAddress
	taken  map[netip.Addr]bool   // addresses that are never assigned to a Service by itself
	held   map[netip.Addr]inUse  // ports that the status of Services has, and that they keep
	nodes  map[netip.Addr]string // node with each address that no Service has yet
	given  map[netip.Addr]string // key of the group that has each address without a request for it
}

func newPool(v view) *pool {
	p := &pool{view: v, ports: map[netip.Addr]inUse{}, groups: map[string]netip.Addr{}, taken: map[netip.Addr]bool{}}
	p.held, p.nodes = map[netip.Addr]inUse{}, map[netip.Addr]string{}
	p.given = map[netip.Addr]string{}
	if len(v.addresses) == 0 {
		return p
	}
	for _, n := range v.nodes {
		for _, address := range n.Status.Addresses {
			if a, err := netip.ParseAddr(address.Address); err == nil {
				p.taken[a], p.nodes[a] = true, n.Name
			}
		}
	}
	for _, s := range v.services {
		for _, a := range p.requested(s) {
			p.taken[a] = true
		}
		for _, a := range p.assigned(s) {
			delete(p.nodes, a)
			if len(p.requested(s)) == 0 {
				p.given[a] = groupKey(s, familyOf(a))
			}
		}
	}
	return p
}

func (p *pool) contains(a netip.Addr) bool { return p.view.inPool(a) }

func (v view) inPool(a netip.Addr) bool {
	return slices.ContainsFunc(v.addresses, func(r config.AddressRange) bool { return r.Contains(a) })
}

func familyOf(a netip.Addr) corev1.IPFamily {
	if a.Is4() {
		return corev1.IPv4Protocol
	}
	return corev1.IPv6Protocol
}

// place decides about a Service that requests an address of the pool, or has one. It returns false
// for other Services.
func (p *pool) place(s *corev1.Service) (d decision, decided bool) {
	if len(p.view.addresses) == 0 {
		return decision{}, false
	}
	requested := p.requested(s)
	fixed := len(requested) > 0
	group := s.Annotations[OwnAddress]
	current := p.owned(s)
	switch {
	case !fixed && group == "" && len(current) == 0:
		return decision{}, false
	case fixed:
		d = p.claim(s, requested)
		if len(d.addresses) == 0 {
			d.refused = requested
		}
		return d, true
	case len(current) > 0:
		return p.claim(s, current), true
	}
	d = p.claim(s, p.free(s))
	if len(d.addresses)+len(d.conflicts) == 0 {
		d.conflicts = []conflict{{why: "network.loadBalancerAddresses contains no free address"}}
	}
	d.sharesPorts = slices.ContainsFunc(d.conflicts, func(c conflict) bool { return strings.HasPrefix(c.why, usedBy+servicePrefix) })
	return d, true
}

// free returns an address for each IP family of the Service, if there is one: that of its group, or
// one without Services.
func (p *pool) free(s *corev1.Service) []netip.Addr {
	var found []netip.Addr
	for _, family := range s.Spec.IPFamilies {
		if a, ok := p.groups[groupKey(s, family)]; ok {
			found = append(found, a)
			continue
		}
		for _, r := range p.view.addresses {
			a := r.Addr()
			for r.Contains(a) && (p.taken[a] || len(p.ports[a]) > 0) {
				a = a.Next()
			}
			if r.Contains(a) && familyOf(a) == family {
				found = append(found, a)
				break
			}
		}
	}
	return found
}

// groupKey returns a key of pool.groups. Services without a group have one of their own.
func groupKey(s *corev1.Service, family corev1.IPFamily) string {
	return s.Namespace + "/" + cmp.Or(s.Annotations[OwnAddress], "/"+s.Name) + "/" + string(family)
}

// claim gives a Service the addresses, unless a port is in use there, or a node had one of them first.
func (p *pool) claim(s *corev1.Service, addresses []netip.Addr) (d decision) {
	for _, a := range addresses {
		node := p.nodes[a]
		if node != "" {
			return decision{conflicts: []conflict{{why: fmt.Sprintf("node %s has the address %s. Request another one", node, a)}}}
		}
		owners := inUse{}
		maps.Copy(owners, p.held[a])
		maps.DeleteFunc(owners, func(_ Port, by string) bool { return by == userOf(s) })
		maps.Copy(owners, p.view.reserved)
		maps.Copy(owners, p.ports[a])
		d.conflicts = append(d.conflicts, p.conflictsAt(a, s, owners)...)
	}
	if len(d.conflicts) > 0 {
		return d
	}
	for _, a := range addresses {
		if p.ports[a] == nil {
			p.ports[a] = inUse{}
		}
		p.ports[a].claim(s)
		p.groups[groupKey(s, familyOf(a))] = a
		d.addresses = append(d.addresses, a.String())
	}
	return d
}

// conflictsAt returns the ports that a Service cannot have at an address of the pool. Kubernetes
// allocates node ports at random, so a later node port does not take a port from the Service.
func (p *pool) conflictsAt(a netip.Addr, s *corev1.Service, owners inUse) []conflict {
	var conflicts []conflict
	for _, port := range portsOf(s) {
		owner := owners[port]
		nodePortOwner := p.view.allocated[port]
		isForeignNodePort := nodePortOwner != "" && nodePortOwner != userOf(s)
		hasPort := p.held[a][port] == userOf(s)
		switch {
		case owner != "":
			conflicts = append(conflicts, conflict{port: port, why: usedBy + owner})
		case isForeignNodePort && !hasPort:
			conflicts = append(conflicts, conflict{port: port, why: "is a node port of " + nodePortOwner})
		}
	}
	return conflicts
}
