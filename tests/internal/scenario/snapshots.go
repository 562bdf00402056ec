package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// SnapshotEntry is an element of the output of kelp snapshot list -o json.
type SnapshotEntry struct {
	Name, Reason, Location, Problem string
	Revision                        int64
	Keys                            int
	Pinned                          bool
}

// Snapshots returns the output of kelp snapshot list.
func (s *Server) Snapshots(ctx context.Context) (list []SnapshotEntry, err error) {
	out, err := s.Run(ctx, hosts.KelpPath, "snapshot", "list", "-o", "json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &list)
	}
	return list, err
}

// SaveSnapshot creates a snapshot without volumes and returns its path.
func (s *Server) SaveSnapshot(t *testing.T, name string) string {
	t.Helper()
	var e SnapshotEntry
	if err := json.Unmarshal([]byte(s.MustShell(t, hosts.KelpPath+" snapshot save --volumes=false -o json --name="+name)), &e); err != nil {
		t.Fatal(err)
	}
	return e.Location
}

// AwaitSnapshotObject waits until there is a Snapshot object with this reason.
func (s *Server) AwaitSnapshotObject(t *testing.T, reason string) {
	t.Helper()
	hosts.Eventually(t, Soon, "kubectl lists a snapshot with the reason "+reason, func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "snapshots")
		if err == nil && !strings.Contains(out, reason) {
			return errors.New(out)
		}
		return err
	})
}
