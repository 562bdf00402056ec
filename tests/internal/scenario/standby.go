package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
)

// FailedOver is the limit until a standby copy has taken over, or is current again.
const FailedOver = 5 * time.Minute

// MustMountBtrfs puts the empty storage directory on btrfs.
func (s *Server) MustMountBtrfs(t *testing.T) {
	t.Helper()
	if err := s.MountBtrfs(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// AwaitCopied waits until the standbys of claims have all that was written before this call.
func (s *Server) AwaitCopied(t *testing.T, claims ...string) {
	t.Helper()
	now := time.Now()
	for _, claim := range claims {
		hosts.Eventually(t, FailedOver, "the standby copy of "+claim+" is current", func(ctx context.Context) error {
			_, err := pgtest.CheckCopied(ctx, s.Host, claim, now)
			return err
		})
	}
}

// Orders is PostgreSQL with kelp.io/standby: auto. Each machine has a client, so one that is cut off
// would still get acknowledgments from a database that runs on there.
type Orders struct {
	pgtest.Postgres
	pgtest.Writer
	trashed sets.Set[string] // the rows that were found in a trash
}

// StartOrders deploys the database, and starts the clients.
func (s *Server) StartOrders(t *testing.T, prefers string, clients ...*Server) *Orders {
	t.Helper()
	o := &Orders{Postgres: pgtest.Postgres{Name: "orders", Claim: "orders", Prefers: prefers}, trashed: sets.New[string]()}
	s.ImportStandIns(t, PostgresImage)
	s.Apply(t, pgtest.Claim(o.Claim, `kelp.io/standby: auto, backup.kelp.io/exclude: "true"`)+o.Manifest())
	var address string
	hosts.Eventually(t, FailedOver, "PostgreSQL runs", func(ctx context.Context) (err error) {
		address, err = o.Prepare(ctx, s.Host)
		return err
	})
	t.Cleanup(o.Wait)
	for _, from := range clients {
		client := pgtest.Client{From: from.Host, Address: address, Connections: 1, Interval: 250 * time.Millisecond, Timeout: 3 * time.Second}
		if err := o.Add(t.Context(), client); err != nil {
			t.Fatal(err)
		}
	}
	return o
}

// AwaitArmed waits until the database writes, and would fail over.
func (o *Orders) AwaitArmed(t *testing.T, s *Server) (v pgtest.Volume) {
	t.Helper()
	now := time.Now()
	hosts.Eventually(t, FailedOver, "the database writes, and its standby is armed", func(ctx context.Context) (err error) {
		v, err = o.CheckArmed(ctx, s.Host, now)
		if err == nil {
			_, err = o.FirstOn(v.Node, now)
		}
		return err
	})
	return v
}

// AwaitRowOn waits until a node acknowledges a new row.
func (o *Orders) AwaitRowOn(t *testing.T, node string) {
	t.Helper()
	now := time.Now()
	hosts.Eventually(t, FailedOver, "the database writes on "+node, func(context.Context) error {
		_, err := o.FirstOn(node, now)
		return err
	})
}

// Check fails the test if two nodes have acknowledged rows at once, or if a row is neither in the volume
// nor in a trash. It returns how many the volume has lost since the last call. All machines must run.
func (o *Orders) Check(t *testing.T, s *Server) (lost int) {
	t.Helper()
	rows := o.Rows()
	if err := rows.CheckOneWriter(); err != nil {
		t.Error(err)
	}
	missing := rows.Without(awaitIDs(t, s, o.Postgres)).Without(o.trashed)
	for left := missing; len(left) > 0; left = left.Without(o.trashed) {
		t.Logf("the volume lacks %d of %d rows, such as %+v", len(left), len(rows), left[0])
		o.trashed = o.trashed.Union(o.readTrash(t, s, left[0].Node))
	}
	return len(missing)
}

func awaitIDs(t *testing.T, s *Server, p pgtest.Postgres) (ids sets.Set[string]) {
	t.Helper()
	hosts.Eventually(t, FailedOver, "the database "+p.Name+" is intact", func(ctx context.Context) (err error) {
		ids, err = p.IDs(ctx, s.Host)
		return err
	})
	return ids
}

// readTrash starts a database on what a former primary has kept, and returns its rows.
func (o *Orders) readTrash(t *testing.T, s *Server, node string) sets.Set[string] {
	t.Helper()
	var id string
	hosts.Eventually(t, FailedOver, node+" has kept its data in the trash", func(ctx context.Context) error {
		out, err := s.Run(ctx, hosts.KelpPath, "volume", "list", "--deleted", o.Claim, "-o", "json")
		if err != nil {
			return err
		}
		var entries []struct{ ID, Node, Reason string }
		if err := json.Unmarshal([]byte(out), &entries); err != nil {
			return err
		}
		for _, e := range entries {
			if e.Node == node && e.Reason == "lost" {
				id = e.ID
				return nil
			}
		}
		return fmt.Errorf("the trash has %+v", entries)
	})
	kept := pgtest.Postgres{Name: "kept-" + id, Claim: "kept-" + id}
	s.RunBlock(t, "standby.md", "undelete", Placeholders{"shop/data", o.Claim, "k3m5q7xwab", id, "data-old", kept.Claim})
	s.Apply(t, kept.Manifest())
	defer s.MustKubectl(t, "delete", "statefulset,service,pvc", kept.Name, "--wait=false")
	return awaitIDs(t, s, kept)
}
