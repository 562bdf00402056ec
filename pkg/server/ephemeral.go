package server

import (
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/volumes"
)

func newEphemeral(s *subsystems) *machines.Ephemeral {
	return machines.NewEphemeral(machines.EphemeralOptions{
		Connect: s.connect, Nodes: s.nodes, Documents: s.documents, Machines: s.machines.Machines,
		Responds: s.responds, Transferring: volumes.Transferring,
	})
}

// ephemeralNodes removes ephemeral machines that are gone.
func ephemeralNodes(s *subsystems) supervisor.Component {
	e := newEphemeral(s)
	return supervisor.Component{Name: names.EphemeralNodes, After: []string{names.APIServer}, Run: e.Run, Message: e.Message}
}
