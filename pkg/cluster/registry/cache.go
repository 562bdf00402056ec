package registry

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/latest"
)

// Cache has the machines in memory, for lookups while requests are handled. A change of a machine
// costs the same in a large cluster as in a small one.
type Cache struct {
	store *state.Store
	// servers are the machines with the role Server, sorted by name. It is set when the registry
	// was read, and when the record of a server changes.
	servers *latest.Value[[]Machine]
	// revoked is set when a key of a machine may no longer be accepted.
	revoked *latest.Value[struct{}]
	// ephemeral is set when there may be a new ephemeral machine.
	ephemeral *latest.Value[struct{}]

	// changedID is set if this server has a free provider ID that is not the one in its record.
	changedID atomic.Pointer[statedID]

	mu    sync.RWMutex
	index index
}

// NewCache returns a cache. It is empty until Run has read the registry.
func NewCache(s *state.Store) *Cache {
	return &Cache{store: s, servers: latest.New[[]Machine](), revoked: latest.New[struct{}](), ephemeral: latest.New[struct{}](), index: newIndex(nil)}
}

// Run updates the cache with each change of the registry until ctx ends.
func (c *Cache) Run(ctx context.Context) error {
	return state.Mirror(ctx, c.store, dir, c.replace, c.change)
}

// replace stores all machines.
func (c *Cache) replace(machines map[string]Machine) {
	c.mu.Lock()
	c.index = newIndex(machines)
	servers := c.index.servers()
	c.mu.Unlock()
	c.servers.Set(servers)
	c.revoked.Set(struct{}{})
	c.ephemeral.Set(struct{}{})
}

// change stores one machine, or deletes it if the record is nil.
func (c *Cache) change(name string, record *Machine) {
	c.mu.Lock()
	before := c.index.machines[name]
	var now Machine
	c.index.remove(before)
	if record != nil {
		now = *record
		c.index.add(now)
	}
	var servers []Machine
	if before.Role == Server || now.Role == Server {
		servers = c.index.servers()
	}
	c.mu.Unlock()
	if servers != nil {
		c.servers.Set(servers)
	}
	if now.Ephemeral() && !before.Ephemeral() {
		c.ephemeral.Set(struct{}{})
	}
	if slices.ContainsFunc(before.Keys, func(key string) bool { return !now.AcceptsKey(key) }) {
		c.revoked.Set(struct{}{})
	}
}

// List returns all machines, sorted by name. It waits until the registry was read.
func (c *Cache) List(ctx context.Context) ([]Machine, error) {
	if _, err := c.servers.Get(ctx); err != nil {
		return nil, err
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.index.sorted(func(Machine) bool { return true }), nil
}

// Servers returns the servers, sorted by name, and a channel that is closed when one of their
// records changes. It waits until the registry was read. Callers must not change the slice.
func (c *Cache) Servers(ctx context.Context) ([]Machine, <-chan struct{}, error) {
	if _, err := c.servers.Get(ctx); err != nil {
		return nil, nil, err
	}
	servers, _, changed := c.servers.Peek()
	return servers, changed, nil
}

// Revoked returns a channel that is closed when Authenticate may reject a key that it accepted
// before. It waits until the registry was read.
func (c *Cache) Revoked(ctx context.Context) (<-chan struct{}, error) {
	if _, err := c.revoked.Get(ctx); err != nil {
		return nil, err
	}
	_, _, next := c.revoked.Peek()
	return next, nil
}

// ErrNotAccepted reports a certificate of a machine that is unknown, evicted or replaced.
var ErrNotAccepted = errors.New("the certificate does not belong to a machine of the cluster")

// Authenticate returns the machine with a name and a key. It returns ErrNotAccepted if there is
// none, or if it was evicted, and waits until the registry was read. It checks the datastore before
// it rejects a machine, because another server may have registered it a moment ago.
func (c *Cache) Authenticate(ctx context.Context, name, key string) (Machine, error) {
	return c.find(ctx, name, func(m Machine) bool { return m.AcceptsKey(key) })
}

// find returns the machine with a name if accept returns true for it. Otherwise it returns
// ErrNotAccepted, with the machine if there is one.
func (c *Cache) find(ctx context.Context, name string, accept func(Machine) bool) (Machine, error) {
	if _, err := c.servers.Get(ctx); err != nil {
		return Machine{}, err
	}
	if m, known := c.ByName(name); known && accept(m) {
		return m, nil
	}
	m, err := Get(ctx, c.store, name)
	switch {
	case err != nil && !errors.Is(err, ErrUnknown):
		return Machine{}, err
	case err != nil || !accept(m):
		return m, fmt.Errorf("%s: %w", name, ErrNotAccepted)
	}
	return m, nil
}

// ByName returns the machine with a name.
func (c *Cache) ByName(name string) (Machine, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	m, known := c.index.machines[name]
	return m, known
}

// ByNodeAddress returns the machine with an address. It ignores machines that have left.
func (c *Cache) ByNodeAddress(address netip.Addr) (Machine, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.index.owner(netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen()))
}

// NodeOf returns the name of the node that has an address itself or for one of its pods. It is
// empty for all other addresses.
func (c *Cache) NodeOf(address netip.Addr) string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	m, _ := c.index.find(address.Unmap())
	return m.Name
}
