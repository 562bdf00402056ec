package registry

import (
	"fmt"
	"net/netip"
	"testing"
)

func machine(name string, role Role, addresses ...string) Machine {
	m := Machine{Name: name, Role: role, State: Joined, Keys: []string{"key of " + name}}
	for _, a := range addresses {
		m.Addresses = append(m.Addresses, netip.MustParseAddr(a))
	}
	return m
}

// notified reports whether a channel was closed.
func notified(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Components that wait for changes of servers or revoked keys must not run for each agent that joins.
func TestOnlyConcernedComponentsAreNotified(t *testing.T) {
	t.Parallel()
	hub, web := machine("hub", Server, "192.0.2.1"), machine("web", Agent, "192.0.2.2")
	for name, c := range map[string]struct {
		change           func(*Cache)
		servers, revoked bool
	}{
		"an agent joins":   {func(c *Cache) { m := machine("new", Agent, "192.0.2.3"); c.change("new", &m) }, false, false},
		"an agent changes": {func(c *Cache) { m := web; m.Token = "other"; c.change("web", &m) }, false, false},
		"a server changes": {func(c *Cache) { m := hub; m.API = "192.0.2.1:6443"; c.change("hub", &m) }, true, false},
		"a server leaves":  {func(c *Cache) { c.change("hub", nil) }, true, true},
		"an eviction":      {func(c *Cache) { m := web; m.State = Evicted; c.change("web", &m) }, false, true},
		"a new key":        {func(c *Cache) { m := web; m.Keys = []string{"new"}; c.change("web", &m) }, false, true},
	} {
		cache := NewCache(nil)
		cache.replace(map[string]Machine{"hub": hub, "web": web})
		_, servers, err := cache.Servers(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		revoked, err := cache.Revoked(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		c.change(cache)
		if got := notified(servers); got != c.servers {
			t.Errorf("%s: servers have changed: %v", name, got)
		}
		if got := notified(revoked); got != c.revoked {
			t.Errorf("%s: a key was revoked: %v", name, got)
		}
	}
}

// An address moves from one machine to another. A rejected registration does not take it away.
func TestAddressesHaveTheNewestOwner(t *testing.T) {
	t.Parallel()
	cache := NewCache(nil)
	owner := func(want string) {
		t.Helper()
		if got := cache.NodeOf(netip.MustParseAddr("192.0.2.2")); got != want {
			t.Errorf("the address belongs to %q, want %q", got, want)
		}
	}
	web, other, without := machine("web", Agent, "192.0.2.2"), machine("other", Agent, "192.0.2.2"), machine("web", Agent)
	cache.replace(map[string]Machine{"web": web})
	cache.change("other", &other)
	cache.change("other", nil) // the registration was rejected
	owner("web")
	cache.change("other", &other)
	cache.change("web", &without)
	owner("other")
	cache.change("other", nil)
	owner("")
}

// Each connection of the API server to a pod looks up its node.
func BenchmarkNodeOfPod(b *testing.B) {
	for _, size := range []int{10, 1000} {
		b.Run(fmt.Sprintf("%d nodes", size), func(b *testing.B) {
			cache := NewCache(nil)
			for i := range size {
				m := machine(fmt.Sprintf("node-%d", i), Agent, fmt.Sprintf("192.0.%d.%d", i/250, i%250))
				m.Assigned.PodCIDRs = []netip.Prefix{netip.MustParsePrefix(fmt.Sprintf("10.%d.%d.0/24", i/250, i%250))}
				cache.change(m.Name, &m)
			}
			pod := netip.MustParseAddr("10.0.5.7")
			for b.Loop() {
				if cache.NodeOf(pod) != "node-5" {
					b.Fatal("wrong node")
				}
			}
		})
	}
}
