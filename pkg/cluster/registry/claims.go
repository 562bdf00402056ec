package registry

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
)

// Claims are what a machine writes about itself into its Node.
type Claims struct {
	Addresses  []netip.Addr
	PodCIDRs   []netip.Prefix
	ProviderID string
}

// Check returns an error if the registry does not confirm a machine's claims. It waits until the
// registry was read.
func (c *Cache) Check(ctx context.Context, name string, claims Claims) error {
	if own := c.changedID.Load(); own != nil && *own == (statedID{name, claims.ProviderID}) {
		claims.ProviderID = ""
	}
	m, err := c.find(ctx, name, func(m Machine) bool { return m.verify(claims) == nil })
	if m.Name == "" {
		return err
	}
	if err := m.verify(claims); err != nil {
		return err
	}
	for _, address := range claims.Addresses {
		if other, taken := c.ByNodeAddress(address); taken && other.Name != name {
			return fmt.Errorf("address %s is already registered by node %s", address, other.Name)
		}
	}
	return c.checkPodCIDRs(name, claims.PodCIDRs)
}

// checkPodCIDRs returns an error if another machine has a part of one of the ranges. A machine claims
// ranges only if its Node was deleted and it registers again.
func (c *Cache) checkPodCIDRs(name string, ranges []netip.Prefix) error {
	if len(ranges) == 0 {
		return nil
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, other := range c.index.machines {
		if other.Name == name || other.State != Joined {
			continue
		}
		for _, r := range ranges {
			if slices.ContainsFunc(other.Assigned.PodCIDRs, r.Overlaps) {
				return fmt.Errorf("pod CIDR %s is assigned to node %s", r, other.Name)
			}
		}
	}
	return nil
}

func (m Machine) verify(claims Claims) error {
	for _, address := range claims.Addresses {
		if !m.HasAddress(address) && !m.hasExternal(address) && !slices.Contains(m.Assigned.Addresses, address) {
			return fmt.Errorf("address %s is not registered for node %s", address, m.Name)
		}
	}
	for _, r := range claims.PodCIDRs {
		if !slices.Contains(m.Assigned.PodCIDRs, r) {
			return fmt.Errorf("pod CIDR %s was not assigned to node %s", r, m.Name)
		}
	}
	if claims.ProviderID != "" && claims.ProviderID != m.Assigned.ProviderID {
		return fmt.Errorf("provider ID %q was not assigned to node %s: a machine states it once, with node.providerID", claims.ProviderID, m.Name)
	}
	return nil
}
