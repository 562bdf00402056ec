package outage

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// fleet has the names of the machines by their roles and states.
type fleet struct {
	nodes, servers, voters sets.Set[string]
	Down                   sets.Set[string]
}

// fleetOf sorts the machines of the evidence by their roles and states.
func fleetOf(e observe.Evidence) fleet {
	f := fleet{nodes: sets.New[string](), servers: sets.New(e.Config.Node.Name), voters: sets.New[string](), Down: observe.DownMachines(e)}
	for i := range e.Cluster.Nodes {
		f.nodes.Insert(e.Cluster.Nodes[i].Name)
	}
	for _, c := range e.Servers {
		f.servers.Insert(c.Node)
	}
	for _, m := range e.Datastore.Members {
		if !m.Learner && m.Name != "" {
			f.voters.Insert(m.Name)
		}
	}
	return f
}

// left returns how many machines of a group run without the one with a name.
func (f fleet) left(group sets.Set[string], name string) int {
	return len(group.Difference(f.Down).Delete(name))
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
