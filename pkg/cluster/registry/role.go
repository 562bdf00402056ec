package registry

import (
	"context"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// Demote makes the record of a server that has left that of an agent. The names of its API server stay
// reserved until the machine registers as an agent. A server that is still stopping therefore finds
// its record up to date, and does not register again.
func Demote(ctx context.Context, s *state.Store, name string) error {
	return ignoreUnknown(Update(ctx, s, name, func(m *Machine) error {
		m.Role = Agent
		return nil
	}))
}

// becomesAgent reports whether a machine that has run as a server asks for its own record as an agent.
func (r Request) becomesAgent(m Machine) bool {
	return r.Role == Agent && r.Name == m.Name && m.API != "" && slices.Contains(m.Keys, r.Key)
}

// checkLeft returns a RejectedError if the machine still is a server. The leader records a few
// seconds later than etcd that it has left.
func (m Machine) checkLeft() error {
	if m.Role == Agent || m.State == Evicted {
		return nil
	}
	return &RejectedError{Temporary: true, Reason: fmt.Sprintf("%s is still registered as a server: wait or, if it has not left with kelp server leave, run kelp node evict %[1]s on another server", m.Name)}
}
