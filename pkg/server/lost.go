package server

import (
	"github.com/kelp-project/kelp/pkg/admin/lost"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// lostNodes puts lost nodes back into service when they return.
func lostNodes(s *subsystems) supervisor.Component {
	c := lost.Controller{Kubeconfig: s.kubeconfig, Documents: s.documents, Nodes: s.nodes}
	return supervisor.Component{Name: names.LostNodes, After: []string{names.APIServer}, Run: c.Run}
}
