package role

import (
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Role is what a machine is according to its data directory.
type Role string

// The roles.
const (
	None   Role = "" // it belongs to no cluster
	Agent  Role = "agent"
	Server Role = "server"
	// Removed is a server that has left its cluster, or that the cluster has removed.
	Removed Role = "removed"
)

// Of returns the role of this machine. A machine whose change was interrupted has its old role.
func Of(cfg config.Config) Role {
	paths := cfg.Paths()
	switch {
	case atomicfile.Exists(paths.Removed):
		return Removed
	case datastore.HasCluster(cfg), atomicfile.Exists(pki.FilesOf(paths, pki.APIServer).Cert): // also if its data is lost
		return Server
	}
	known, _, _ := membership.Read(paths) // loading the configuration reports an error
	if known.Joined() && atomicfile.Exists(pki.CAFiles(paths, pki.ServerCA).Cert) {
		return Agent
	}
	return None
}

// Changes reports whether a start as want, which is Server or Agent, changes the role of this machine.
func Changes(cfg config.Config, want Role) bool {
	have := Of(cfg)
	if want == Server {
		return have == Agent
	}
	return have == Server || have == Removed
}
