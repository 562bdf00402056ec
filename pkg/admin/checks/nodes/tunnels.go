package nodes

import (
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// CheckTunnels reports the kubelets that seem ready, and that the API server cannot reach.
func CheckTunnels(e observe.Evidence) (list []issue.Issue) {
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		err := e.Cluster.Tunnels[n.Name]
		if err == "" || !nodefacts.Ready(n) || observe.IsDown(e, n) || observe.IsLeaving(n, e.Now) {
			continue
		}
		text := "the API server cannot reach the kubelet of node " + n.Name + ": kubectl logs, exec and top fail"
		status := suggest.On(n.Name, suggest.ComponentStatus(names.Tunnel))
		list = append(list, issue.NewProblem(issue.SubjectNodes, text, err, status, suggest.ComponentLog(e, names.EgressSelector)))
	}
	return list
}
