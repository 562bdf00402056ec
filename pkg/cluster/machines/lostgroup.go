package machines

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

// groupLimit is how long most nodes may be unreachable if all of these are ephemeral. The autoscaler
// starts no replacements while it sees so many unready Nodes.
const groupLimit = 30 * time.Minute

// lostGroup detects that a cloud has taken most of the nodes.
type lostGroup struct{ since time.Time }

// observe reports whether most nodes, but only ephemeral ones, have been unreachable for groupLimit.
func (g *lostGroup) observe(silent []registry.Machine, nodes map[string]*corev1.Node, now time.Time) bool {
	ephemeral := map[string]bool{}
	for _, m := range silent {
		ephemeral[m.Name] = true
	}
	lost := mostUnreachable(nodes)
	for name, n := range nodes {
		if unreachable(n) && !ephemeral[name] {
			lost = false
		}
	}
	if !lost {
		g.since = time.Time{}
	} else if g.since.IsZero() {
		g.since = now
	}
	if !lost || now.Sub(g.since) < groupLimit {
		return false
	}
	g.since = time.Time{} // the next group gets the full time
	return true
}
