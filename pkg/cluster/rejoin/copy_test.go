package rejoin

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// The copy is from before other servers joined, so it knows none.
func TestOldCopyOfTheFirstServerNeverServes(t *testing.T) {
	t.Parallel()
	newer := fencing.Known{Generation: fencing.Generation{Stage: fencing.Shared}, Servers: otherMembers}
	running := map[string]fencing.Epoch{"a": {}, "b": {}}
	sqlite := func(p config.Paths) string { return p.SQLiteFile }
	for name, c := range map[string]struct {
		data                func(config.Paths) string
		notified            bool // otherwise it remembers
		reported, confirmed map[string]fencing.Epoch
		rejoins             bool
	}{
		"it remembers the others":  {sqlite, false, running, running, true},
		"another one notifies it":  {sqlite, true, running, running, true},
		"it has etcd":              {wal, true, running, running, true},
		"the others are down":      {sqlite, false, nil, nil, false},
		"the others lack a quorum": {sqlite, true, running, nil, false},
	} {
		cfg := testServer(t, nil, func(p config.Paths) []string { return []string{caKey(p), c.data(p)} })
		remembered := newer
		if c.notified {
			restarted := false
			if err := StepBack(t.Context(), cfg, newer, func() { restarted = true }); err != nil || !restarted {
				t.Errorf("%s: restarted %t, %v", name, restarted, err)
			}
			remembered = fencing.Known{}
		}
		err := fakePeers(cfg, c.reported, c.confirmed).Rejoin(t.Context(), remembered)
		if (err == nil) != c.rejoins || datastore.HasData(cfg) == c.rejoins || !datastore.HasCluster(cfg) {
			t.Errorf("%s: %v, has data: %t", name, err, datastore.HasData(cfg))
		}
	}
}

// The member has lost entries, or its data is from when it was the only voter.
func TestMemberWithOldDataRejoinsAQuorum(t *testing.T) {
	t.Parallel()
	running := map[string]fencing.Epoch{"a": {}, "b": {}}
	for _, marker := range []string{"lost-entries", "only-voter"} {
		for _, confirmed := range []map[string]fencing.Epoch{running, nil} {
			cfg := testServer(t, otherMembers, func(p config.Paths) []string { return []string{caKey(p), wal(p), filepath.Join(p.Etcd, marker)} })
			if err := fakePeers(cfg, running, confirmed).Rejoin(t.Context(), fencing.Known{}); err != nil || datastore.HasData(cfg) != (confirmed == nil) {
				t.Errorf("%s, quorum %v: %v, has data: %t", marker, confirmed, err, datastore.HasData(cfg))
			}
		}
	}
}

func TestCopyOfARunningServerDoesNotStart(t *testing.T) {
	t.Parallel()
	const registered = "192.0.2.77:6443"
	cfg := testServer(t, otherMembers, func(p config.Paths) []string { return []string{caKey(p), wal(p)} })
	responder := ""
	p := Peers{config: cfg, reported: func(_ context.Context, s membership.Server) (join.Report, error) {
		if s.API == registered {
			return join.Report{Server: responder}, nil
		}
		return join.Report{Server: s.Name, Registered: registered}, nil
	}}
	for _, step := range []struct {
		responder string
		refused   bool
	}{
		{"another", false}, // both have got new addresses
		{cfg.Node.Name, true},
		{"", true}, // the original restarts
	} {
		responder = step.responder
		if err := p.CheckCopy(t.Context()); (err != nil) != step.refused || err != nil && !strings.Contains(err.Error(), registered) {
			t.Errorf("%q responds: %v", responder, err)
		}
	}
	if err := atomicfile.WriteJSON(cfg.Paths().Copy, original{registered, time.Now().Add(-time.Hour)}); err != nil {
		t.Fatal(err)
	}
	if err := p.CheckCopy(t.Context()); err != nil {
		t.Errorf("the original is gone: %v", err)
	}
}
