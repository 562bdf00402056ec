package server

import (
	"context"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
)

func TestServerBehindTheProxyIsFound(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir, cfg.Datastore.Kind = t.TempDir(), config.DatastoreEtcd
	joined := otherMembers[1].Address
	l := &serverList{config: cfg, usesProxy: func(a netip.Addr) bool { return a == joined }}
	if got, found := l.behindProxy(otherMembers); !found || got != joined {
		t.Errorf("found %v, %s; want %s", found, got, joined)
	}
	if got, found := l.behindProxy(otherMembers[:1]); found {
		t.Errorf("found %s, which connects directly", got)
	}
	l.config.Datastore.Kind = config.DatastoreSQLite
	if _, found := l.behindProxy(otherMembers); found {
		t.Error("a server without etcd would restart")
	}
}

func TestServersRestartForTheProxyOneAtATime(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.Datastore.Kind = config.DatastoreEtcd
	restarts, locked := 0, state.ErrPending
	l := &serverList{
		config: cfg, usesProxy: func(netip.Addr) bool { return true },
		restart: func() { restarts++ }, lockRestart: func(context.Context) error { return locked },
	}
	if restarting, err := l.restartForProxy(t.Context(), otherMembers); restarting || err != nil || restarts != 0 {
		t.Errorf("while another server restarts: %t, %v, %d restarts", restarting, err, restarts)
	}
	locked = nil
	if restarting, err := l.restartForProxy(t.Context(), otherMembers); !restarting || err != nil || restarts != 1 {
		t.Errorf("after that: %t, %v, %d restarts", restarting, err, restarts)
	}
}

func TestOtherServersExcludesAgentsAndEvictedMachines(t *testing.T) {
	t.Parallel()
	machine := func(name string, role registry.Role, state registry.State, address string) registry.Machine {
		return registry.Machine{Name: name, Role: role, State: state, Addresses: []netip.Addr{netip.MustParseAddr(address)}, API: address + ":6443"}
	}
	got := otherServers([]registry.Machine{
		machine("a", registry.Server, registry.Joined, "192.0.2.7"),
		machine("agent", registry.Agent, registry.Joined, "192.0.2.1"),
		machine("b", registry.Server, registry.Leaving, "192.0.2.8"), // its Node was deleted, but it may be running
		machine("evicted", registry.Server, registry.Evicted, "192.0.2.2"),
		machine("own", registry.Server, registry.Joined, "192.0.2.3"),
		machine("standalone", registry.Server, registry.Joined, "192.0.2.9"),
	}, "own", []string{"192.0.2.3", "192.0.2.7", "192.0.2.8"})
	want := []membership.Server{
		otherMembers[0], otherMembers[1], {Name: "standalone", Address: netip.MustParseAddr("192.0.2.9"), API: "192.0.2.9:6443"},
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateComparable(netip.Addr{})); diff != "" {
		t.Error(diff)
	}
}
