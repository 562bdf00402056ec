package membership

import (
	"errors"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kelp-project/kelp/pkg/config"
)

var equal = cmpopts.EquateComparable(netip.Addr{})

func testPaths(t *testing.T) config.Paths {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	return cfg.Paths()
}

func server(name, address string) Server {
	return Server{Name: name, Address: netip.MustParseAddr(address), API: address + ":6443"}
}

func TestUpdateStoresWhatReadReturns(t *testing.T) {
	t.Parallel()
	p := testPaths(t)
	if _, known, err := Read(p); known || err != nil {
		t.Fatalf("a new machine has a file: %t, %v", known, err)
	}
	want := Cluster{Settings: map[string][]string{"network.clusterDomain": {"cluster.local"}}, Servers: []Server{server("one", "192.0.2.1")}, Epoch: "x"}
	if err := Update(p, func(c *Cluster) error { *c = want; return nil }); err != nil {
		t.Fatal(err)
	}
	failed := errors.New("failed")
	if err := Update(p, func(c *Cluster) error { c.Epoch = "y"; return failed }); !errors.Is(err, failed) {
		t.Errorf("Update returned %v", err)
	}
	got, known, err := Read(p)
	if diff := cmp.Diff(want, got, equal); diff != "" || !known || err != nil {
		t.Errorf("read %v, %v:\n%s", known, err, diff)
	}
	if info, err := os.Stat(p.ClusterFile); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode of the file: %v, %v", info, err)
	}
}

// A change that makes no difference must not mark a machine as one that has joined.
func TestUpdateWithoutAChangeWritesNothing(t *testing.T) {
	t.Parallel()
	p := testPaths(t)
	if err := Update(p, func(*Cluster) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if _, known, err := Read(p); known || err != nil {
		t.Errorf("there is a file: %v, %v", known, err)
	}
}

func TestConcurrentUpdatesAreAllApplied(t *testing.T) {
	t.Parallel()
	p := testPaths(t)
	var all sync.WaitGroup
	for _, name := range strings.Split("abcdefghij", "") {
		all.Go(func() {
			if err := Update(p, func(c *Cluster) error {
				c.Servers = append(c.Servers, server(name, "192.0.2.1"))
				return nil
			}); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if c, _, err := Read(p); err != nil || len(c.Servers) != 10 {
		t.Errorf("stored %d servers, %v", len(c.Servers), err)
	}
}

func TestDamagedFileIsAnError(t *testing.T) {
	t.Parallel()
	p := testPaths(t)
	if err := Update(p, func(c *Cluster) error { c.Epoch = "x"; return nil }); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(p.ClusterFile, []byte(`{"servers":`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Read(p); err == nil || !strings.Contains(err.Error(), p.ClusterFile) {
		t.Errorf("read a damaged file: %v", err)
	}
	if err := Update(p, func(*Cluster) error { return nil }); err == nil {
		t.Error("a damaged file was replaced")
	}
}

func TestWithoutRemovesTheMachine(t *testing.T) {
	t.Parallel()
	all := []Server{server("one", "192.0.2.1"), server("two", "192.0.2.2"), server("old-name", "192.0.2.3")}
	got := Without(all, "one", []netip.Addr{netip.MustParseAddr("192.0.2.3")})
	if len(got) != 1 || got[0].Name != "two" || len(all) != 3 {
		t.Errorf("got %v", got)
	}
}

func TestHostsInsideTheCluster(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.Node.IPs = []netip.Addr{netip.MustParseAddr("192.0.2.1")}
	cfg.API.BindAddress, cfg.API.AdvertiseAddress = netip.IPv4Unspecified(), cfg.Node.IPs[0]
	cfg.Server = "https://api.example:6443"
	c := Cluster{Servers: []Server{{Name: "two", Address: netip.MustParseAddr("2001:db8::2")}}}
	want := []string{".cluster.local", ".svc", "10.42.0.0/16", "10.43.0.0/16", "192.0.2.1", "2001:db8::2", "api.example"}
	if got := c.Hosts(cfg); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	cfg.Node.IPs[0] = netip.MustParseAddr("192.168.7.1")
	if got := c.Hosts(cfg); !slices.Contains(got, "192.168.0.0/16") {
		t.Errorf("private ranges are missing in %v", got)
	}
	cfg.Server, cfg.Datastore.Endpoint = "", "https://etcd-1.example:2379,https://192.0.2.7:2379"
	if got := c.Hosts(cfg); !slices.Contains(got, "etcd-1.example") || !slices.Contains(got, "192.0.2.7") {
		t.Errorf("the external datastore is missing in %v", got)
	}
}
