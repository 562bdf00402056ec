package rejoin

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/pki"
)

var otherMembers = []membership.Server{
	{Name: "a", Address: netip.MustParseAddr("192.0.2.7"), API: "192.0.2.7:6443", Etcd: true},
	{Name: "b", Address: netip.MustParseAddr("192.0.2.8"), API: "192.0.2.8:6443", Etcd: true},
	{Name: "c", Address: netip.MustParseAddr("192.0.2.9"), API: "192.0.2.9:6443", Etcd: true},
}

// testServer returns the configuration of a server that knows other servers and has some files.
func testServer(t *testing.T, others []membership.Server, files func(config.Paths) []string) config.Config {
	t.Helper()
	cfg, err := config.Default().Complete(config.Host{Name: "node-1", IPv4: netip.MustParseAddr("192.0.2.10")})
	if err != nil {
		t.Fatal(err)
	}
	cfg.DataDir = t.TempDir()
	for _, file := range files(cfg.Paths()) {
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := membership.Update(cfg.Paths(), func(c *membership.Cluster) error {
		c.Servers = others
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func caKey(p config.Paths) string { return pki.CAFiles(p, pki.ServerCA).Key }
func wal(p config.Paths) string   { return filepath.Join(p.Etcd, "member", "wal", "0.wal") }

// fakePeers returns peers that report and confirm these epochs, by server. They share their data.
func fakePeers(cfg config.Config, reported, confirmed map[string]fencing.Epoch) Peers {
	refused := errors.New("connection refused")
	return Peers{
		config: cfg, timeout: time.Millisecond,
		reported: func(_ context.Context, s membership.Server) (join.Report, error) {
			if e, known := reported[s.Name]; known {
				return join.Report{Generation: fencing.Generation{Epoch: e, Stage: fencing.Shared}}, nil
			}
			return join.Report{}, refused
		},
		confirmed: func(_ context.Context, s membership.Server) (fencing.Epoch, error) {
			if e, known := confirmed[s.Name]; known {
				return e, nil
			}
			return fencing.Epoch{}, refused
		},
	}
}

// A server that has lost its data must not start a second cluster with the same keys. No other
// server responds here.
func TestServerWithoutDataRejoinsTheOthers(t *testing.T) {
	t.Parallel()
	empty := func(p config.Paths) string { return filepath.Join(p.Etcd, "x") }
	joined := func(p config.Paths) string { return filepath.Join(p.Etcd, "joined") }
	sqlite := func(p config.Paths) string { return p.SQLiteFile }
	for name, c := range map[string]struct {
		others []membership.Server
		files  []func(config.Paths) string
		want   bool
	}{
		"a new machine":                    {nil, nil, false},
		"CAs of the user":                  {nil, []func(config.Paths) string{caKey}, false},
		"no keys and no data":              {otherMembers, nil, false},
		"an agent":                         {[]membership.Server{{Name: "a", API: "192.0.2.7:6443"}}, []func(config.Paths) string{caKey}, false},
		"data in etcd":                     {otherMembers, []func(config.Paths) string{caKey, empty, wal}, false},
		"data in SQLite":                   {nil, []func(config.Paths) string{caKey, sqlite}, false},
		"it has just joined":               {otherMembers, []func(config.Paths) string{caKey, joined}, true},
		"the directory of etcd is missing": {otherMembers, []func(config.Paths) string{caKey}, true},
		"the directory of etcd is empty":   {otherMembers, []func(config.Paths) string{caKey, empty}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := testServer(t, c.others, func(p config.Paths) (files []string) {
				for _, f := range c.files {
					files = append(files, f(p))
				}
				return files
			})
			if err := fakePeers(cfg, nil, nil).Rejoin(t.Context(), fencing.Known{}); err != nil {
				t.Fatal(err)
			}
			got := datastore.Joined(cfg) && !datastore.HasData(cfg) && datastore.Kind(cfg) == config.DatastoreEtcd
			if got != c.want {
				t.Errorf("gets its data from the others: %v", got)
			}
		})
	}
}

// The report of one server is not enough: a majority of its etcd cluster has to confirm the newer
// epoch. Data is moved to a backup directory, never deleted.
func TestDataIsDiscardedOnlyForAConfirmedEpoch(t *testing.T) {
	t.Parallel()
	now := time.Now()
	old := fencing.Epoch{}
	restored := old.Next("restore", "a", now)
	elsewhere := old.Next("reset", "b", now)
	type epochs = map[string]fencing.Epoch
	for name, c := range map[string]struct {
		reported, confirmed epochs
		want                string // the epoch of the server afterwards
	}{
		"no server responds":                    {nil, nil, ""},
		"no other epoch":                        {epochs{"a": old, "b": old}, epochs{"a": old, "b": old}, ""},
		"one server reports an epoch":           {epochs{"a": restored, "b": old}, nil, ""},
		"its etcd cluster has another epoch":    {epochs{"a": restored}, epochs{"a": old}, ""},
		"another cluster confirms":              {epochs{"a": restored, "b": old}, epochs{"b": restored}, ""},
		"it is confirmed":                       {epochs{"a": restored}, epochs{"a": restored}, restored.ID},
		"... while the others have a majority":  {epochs{"a": restored, "b": old, "c": old}, epochs{"a": restored, "b": old, "c": old}, restored.ID},
		"... by the second server that has it":  {epochs{"a": restored, "c": restored}, epochs{"c": restored}, restored.ID},
		"two servers were restored, both alone": {epochs{"a": restored, "b": elsewhere}, epochs{"a": restored, "b": elsewhere}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := testServer(t, otherMembers, func(p config.Paths) []string { return []string{caKey(p), wal(p)} })
			if err := fakePeers(cfg, c.reported, c.confirmed).Rejoin(t.Context(), fencing.Known{}); err != nil {
				t.Fatal(err)
			}
			current, err := fencing.Current(cfg.Paths())
			if err != nil || current.ID != c.want || datastore.HasData(cfg) != (c.want == "") {
				t.Errorf("epoch %q, %v, has data: %v", current.ID, err, datastore.HasData(cfg))
			}
			kept, err := filepath.Glob(cfg.Paths().Etcd + ".before-rejoin-*/member/wal/0.wal")
			if err != nil || (len(kept) == 1) != (c.want != "") {
				t.Errorf("backups: %v, %v", kept, err)
			}
		})
	}
}

func TestCompareFindsTheNewestEpochOfTheOwnHistory(t *testing.T) {
	t.Parallel()
	now := time.Now()
	first := fencing.Epoch{}.Next("restore", "three", now)
	second := first.Next("reset", "three", now)
	elsewhere := fencing.Epoch{}.Next("reset", "one", now).Next("reset", "one", now)
	a, b, c := otherMembers[0], otherMembers[1], otherMembers[2]
	type serverEpoch struct {
		server membership.Server
		epoch  fencing.Epoch
	}
	for name, test := range map[string]struct {
		own    fencing.Epoch
		others []serverEpoch
		want   comparison
	}{
		"no server responds":       {first, nil, comparison{newest: fencing.Generation{Epoch: first}}},
		"all are equal":            {first, []serverEpoch{{a, first}, {b, first}}, comparison{newest: fencing.Generation{Epoch: first}, servers: []membership.Server{a, b}}},
		"the others are older":     {second, []serverEpoch{{a, first}, {b, fencing.Epoch{}}}, comparison{newest: fencing.Generation{Epoch: second}}},
		"one is newer":             {fencing.Epoch{}, []serverEpoch{{a, fencing.Epoch{}}, {b, second}, {c, first}}, comparison{newest: fencing.Generation{Epoch: second}, superseded: true, servers: []membership.Server{b}}},
		"one conflicts":            {first, []serverEpoch{{a, elsewhere}, {b, first}}, comparison{newest: fencing.Generation{Epoch: first}, servers: []membership.Server{b}, conflicts: []string{"a"}}},
		"... and another is newer": {first, []serverEpoch{{a, elsewhere}, {b, second}}, comparison{newest: fencing.Generation{Epoch: second}, superseded: true, servers: []membership.Server{b}, conflicts: []string{"a"}}},
		"two conflict":             {fencing.Epoch{}, []serverEpoch{{a, first}, {b, elsewhere}}, comparison{newest: fencing.Generation{Epoch: first}, forked: true, servers: []membership.Server{a}, conflicts: []string{"a", "b"}}},
	} {
		var others []response
		for _, o := range test.others {
			others = append(others, response{o.server, join.Report{Generation: fencing.Generation{Epoch: o.epoch}}})
		}
		got := compare(fencing.Generation{Epoch: test.own}, others)
		if diff := cmp.Diff(test.want, got, cmp.AllowUnexported(comparison{}), cmpopts.EquateComparable(netip.Addr{})); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
