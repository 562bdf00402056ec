package registry

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
)

// Ephemeral reports whether the machine is an agent that joined with an ephemeral token, and has not
// been evicted.
func (m Machine) Ephemeral() bool {
	return m.Role == Agent && m.State != Evicted && token.IsEphemeral(m.Token)
}

// Ephemeral returns the ephemeral machines, sorted by name, and a channel that is closed when there
// may be more. It waits until the registry was read.
func (c *Cache) Ephemeral(ctx context.Context) ([]Machine, <-chan struct{}, error) {
	if _, err := c.ephemeral.Get(ctx); err != nil {
		return nil, nil, err
	}
	_, _, more := c.ephemeral.Peek()
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.index.sorted(Machine.Ephemeral), more, nil
}

// EvictSilent evicts an ephemeral machine that does not respond, and reports whether it did. It does
// nothing if the machine has joined again, moved or become a server since its record was read.
func EvictSilent(ctx context.Context, s *state.Store, read Machine, now time.Time) (evicted bool, err error) {
	err = Update(ctx, s, read.Name, func(m *Machine) error {
		evicted = m.Ephemeral() && m.State == read.State && m.Joined.Equal(read.Joined) &&
			slices.Equal(m.Keys, read.Keys) && slices.Equal(m.Addresses, read.Addresses)
		if evicted {
			m.evict(now)
			m.Silent = true
		}
		return nil
	})
	return evicted && err == nil, ignoreUnknown(err)
}

// InTheWay returns the ephemeral machines that have an address of a machine that joins. It returns
// none if the machine could not register without them, either.
func InTheWay(ctx context.Context, s *state.Store, want Request, providerID string, now time.Time) ([]Machine, error) {
	all, err := List(ctx, s)
	if err != nil {
		return nil, err
	}
	var found, others []Machine
	for _, m := range all {
		own := m.Name == want.Name && (want.Proof != AnyNodeToken || slices.Contains(m.Keys, want.Key))
		if !own && m.Ephemeral() && m.State == Joined && slices.ContainsFunc(want.Addresses, m.HasAddress) {
			found = append(found, m)
		} else {
			others = append(others, m)
		}
	}
	nameTaken := slices.ContainsFunc(others, func(m Machine) bool { return m.Name == want.Name && checkName(want, m, now) != nil })
	if nameTaken || checkAddresses(want, others, now) != nil || checkProviderID(want.Name, providerID, others, now) != nil {
		return nil, nil
	}
	return found, nil
}
