package datastore

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// put creates files and their directories.
func put(t *testing.T, files ...string) {
	t.Helper()
	for _, file := range files {
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// list adds another server to the list that a machine has of its cluster.
func list(t *testing.T, p config.Paths, epoch string, etcd bool) {
	t.Helper()
	if err := membership.Update(p, func(c *membership.Cluster) error {
		c.Epoch = epoch
		c.Servers = []membership.Server{{Name: "one", Address: netip.MustParseAddr("192.0.2.1"), API: "192.0.2.1:6443", Etcd: etcd}}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

// Only a machine without a cluster joins the one in its configuration.
func TestHasCluster(t *testing.T) {
	t.Parallel()
	p := config.Default().Paths()
	keys, wal := pki.CAFiles(p, pki.ServerCA).Key, filepath.Join(p.Etcd, "member", "wal", "0.wal")
	const none, agent, member = 0, 1, 2 // the other servers that the machine knows, as an agent or as a server
	for name, c := range map[string]struct {
		files  []string
		others int
		want   bool
	}{
		"a new machine":              {nil, none, false},
		"an agent":                   {nil, agent, false},
		"CAs of the user":            {[]string{keys}, none, false},
		"interrupted join":           {[]string{keys, p.TokenFile}, none, false},
		"joined, without data yet":   {[]string{keys}, member, true},
		"joined and restored":        {[]string{keys, wal}, member, true},
		"interrupted swap":           {[]string{keys, p.Swap}, none, true},
		"keys were removed":          {nil, member, false},
		"on SQLite":                  {[]string{keys, p.SQLiteFile}, none, true},
		"with an external datastore": {[]string{keys, p.ExternalFile}, none, true},
		"data without keys":          {[]string{wal}, none, true},
	} {
		cfg := config.Default()
		cfg.DataDir = t.TempDir()
		for _, file := range c.files {
			put(t, filepath.Join(cfg.DataDir, file[len(p.DataDir):]))
		}
		if c.others != none {
			list(t, cfg.Paths(), "", c.others == member)
		}
		if got := HasCluster(cfg); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// Swap and Join must be completed by the next start after an interruption at any point, and the
// server must have a cluster at any time. After a restore it has data, and does not join others.
func TestInterruptedSwapIsCompletedOnJoinedServer(t *testing.T) {
	t.Parallel()
	now := time.Now()
	old := fencing.Epoch{}.Next("restore", "three", now)
	for _, name := range []string{"restored", "rejoins"} {
		for killedAfter := range 8 {
			cfg := config.Default()
			cfg.DataDir = t.TempDir()
			p := cfg.Paths()
			wal := filepath.Join("member", "wal", "0.wal")
			put(t, pki.CAFiles(p, pki.ServerCA).Key, filepath.Join(p.Etcd, wal), joinedMarker(p.Etcd))
			restored := name == "restored"
			if restored {
				put(t, filepath.Join(stagingPath(p.Etcd), wal))
			} else {
				put(t, joinedMarker(stagingPath(p.Etcd)))
			}
			later := old.Next("restore", "three", now)
			if restored {
				list(t, p, old.ID, true)
			} else {
				list(t, p, later.ID, true)
			}
			if err := old.Write(p.Epoch); err != nil {
				t.Fatal(err)
			}
			if err := later.Write(stagingPath(p.Epoch)); err != nil {
				t.Fatal(err)
			}
			s, _ := planRenames(p, ".kept", p.Etcd)
			if err := atomicfile.WriteJSON(p.Swap, s); err != nil {
				t.Fatal(err)
			}
			for _, r := range s.Renames[:min(killedAfter, len(s.Renames))] {
				if err := os.Rename(r.From, r.To); err != nil {
					t.Fatal(err)
				}
			}
			if !HasCluster(cfg) {
				t.Errorf("%s, killed after %d renames: no cluster", name, killedAfter)
			}
			if err := FinishSwap(p); err != nil {
				t.Fatal(err)
			}
			current, err := fencing.Current(p)
			if err != nil || current.ID != later.ID {
				t.Errorf("%s, killed after %d renames: epoch %+v, %v", name, killedAfter, current, err)
			}
			if !HasCluster(cfg) || HasData(cfg) != restored || Joined(cfg) == restored || Kind(cfg) != config.DatastoreEtcd {
				t.Errorf("%s, killed after %d renames: has data %v, joined %v", name, killedAfter, HasData(cfg), Joined(cfg))
			}
		}
	}
}
