package node

import (
	"net/http"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/node/paths"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// newPathChecker returns nil for the CNI plugin of a user, whose pods kelp cannot imitate.
func (n *Node) newPathChecker(cfg config.Config, nodes *nodecache.Cache, kubeconfig string) *paths.Checker {
	if cfg.Network.Backend == config.BackendNone || cfg.Components.DisableAgent {
		return nil
	}
	return paths.New(cfg, paths.Inputs{
		Network: n.Network.Node, Nodes: nodes, Service: n.Proxy.Service, PeerState: n.Peers.State,
		Connect: func() (kubernetes.Interface, error) { return kubeclient.New(kubeconfig) },
	})
}

// WithPaths adds the route that tries the paths of pods to a handler of the local socket. The node can be nil.
func (n *Node) WithPaths(others http.Handler) http.Handler {
	if n == nil || n.Paths == nil {
		return others
	}
	mux := http.NewServeMux()
	mux.Handle("POST "+paths.Route, n.Paths)
	mux.Handle("/", others)
	return mux
}

func (n *Node) pathProbes() supervisor.Component {
	return supervisor.Component{Name: names.PathProbes, After: []string{names.Network}, Run: n.Paths.Run, Message: n.Paths.Message}
}
