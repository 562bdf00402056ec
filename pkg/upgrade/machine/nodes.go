package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/pki"
)

// requestTimeout is the limit for a request to a server.
const requestTimeout = 5 * time.Second

// otherNodes returns the nodes whose versions limit the upgrade.
func (u *Upgrade) otherNodes(ctx context.Context) ([]Node, error) {
	if u.listNodes != nil {
		return u.listNodes(ctx)
	}
	if u.Running.Role == "agent" {
		return serverVersions(ctx, u.Config)
	}
	return nodeVersions(ctx, u.Config)
}

// nodeVersions returns the other nodes of a server's cluster.
func nodeVersions(ctx context.Context, cfg config.Config) ([]Node, error) {
	nodes, err := listNodes(ctx, cfg, pki.Kelp)
	if err != nil {
		return nil, err
	}
	var found []Node
	for _, n := range nodes {
		if _, server := n.Labels[labels.ControlPlane]; n.Name != cfg.Node.Name {
			found = append(found, Node{Name: n.Name, Server: server, Kubernetes: n.Status.NodeInfo.KubeletVersion})
		}
	}
	return found, nil
}

// serverVersions returns the reachable servers of an agent. At least one must respond.
func serverVersions(ctx context.Context, cfg config.Config) ([]Node, error) {
	member, err := join.NewMember(cfg)
	if err != nil {
		return nil, err
	}
	addresses, err := member.Servers()
	if err != nil {
		return nil, err
	}
	tls, err := member.TLS()
	if err != nil {
		return nil, err
	}
	client := peer.New("", tls, requestTimeout)
	client.Limit = maxText
	var found []Node
	var problems []error
	for _, address := range addresses {
		var info struct{ GitVersion string }
		err := client.At(address).Call(ctx, http.MethodGet, "/version", nil, &info)
		if err != nil || info.GitVersion == "" {
			problems = append(problems, fmt.Errorf("get version of server %s: %w", address, cmp.Or(err, errors.New("the response has none"))))
			continue
		}
		found = append(found, Node{Name: address, Server: true, Kubernetes: info.GitVersion})
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("get version of the servers, which limits that of an agent: %w", errors.Join(problems...))
	}
	return found, nil
}
