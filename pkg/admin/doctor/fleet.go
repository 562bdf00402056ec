package doctor

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// fleet has the names of the machines by their roles and states.
type fleet struct {
	nodes, servers, voters sets.Set[string]
	down                   sets.Set[string]
}

func fleetOf(e Evidence) fleet {
	f := fleet{nodes: sets.New[string](), servers: sets.New(e.Config.Node.Name), voters: sets.New[string](), down: sets.New[string]()}
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		f.nodes.Insert(n.Name)
		if isDown(e, n) {
			f.down.Insert(n.Name)
		}
	}
	for _, c := range e.Servers {
		f.servers.Insert(c.Node)
		if !c.responds() {
			f.down.Insert(c.Node)
		}
	}
	for _, m := range e.Datastore.Members {
		if !m.Learner && m.Name != "" {
			f.voters.Insert(m.Name)
		}
	}
	return f
}

// isDown reports whether a node has stopped responding, even if Kubernetes has not noticed that yet.
func isDown(e Evidence, n *corev1.Node) bool {
	return nodefacts.Unreachable(n) || e.Failover.silent[n.Name]
}

// left returns how many machines of a group run without the one with a name.
func (f fleet) left(group sets.Set[string], name string) int {
	return len(group.Difference(f.down).Delete(name))
}

// whyAPIStops returns why the API would stop with a machine, or "".
func (f fleet) whyAPIStops(name string) string {
	switch {
	case f.servers.Has(name) && f.left(f.servers, name) == 0:
		return "it is the only server"
	case f.voters.Has(name) && 2*f.left(f.voters, name) <= len(f.voters):
		return "etcd loses quorum"
	}
	return ""
}

// canFailOver reports whether enough machines are left for kelp to replace the pods of one.
func (f fleet) canFailOver(name string) bool {
	return 2*f.left(f.servers, name) > len(f.servers) && 2*f.left(f.nodes, name) >= len(f.nodes)
}
