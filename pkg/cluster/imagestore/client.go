package imagestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
)

// target is a server of the cluster.
type target struct {
	name string
	url  string // empty for the one in this machine's kubeconfig
}

// otherServers returns the servers except this one. With onlyMembers it omits those that a restore or
// a reset has left behind: they are registered, but not members of etcd.
func otherServers(cfg config.Config, onlyMembers bool) ([]target, error) {
	known, _, err := membership.Read(cfg.Paths())
	if onlyMembers && cfg.Datastore.Endpoint == "" {
		known.Servers = known.Members()
	}
	var list []target
	for _, s := range known.Servers {
		list = append(list, target{s.Name, "https://" + s.API})
	}
	return list, err
}

// client sends requests to servers. Each has a connection of its own: so it uses the current
// certificates, a download does not delay other requests, and nothing stays open.
type client struct {
	paths       config.Paths
	certificate string // its name in package pki
}

// get decodes the response to a request for a path.
func (c client) get(ctx context.Context, from target, path string, into any) error {
	response, err := c.do(ctx, from, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(into)
}

// do sends a request, with a body as JSON unless it is nil. An error status is returned as an error.
// It has no time limit, because a large blob takes minutes.
func (c client) do(ctx context.Context, to target, method, path string, body any) (*http.Response, error) {
	identity, err := pki.LoadClientTLS(c.paths, c.certificate)
	if err != nil {
		return nil, err
	}
	if to.url == "" {
		own, err := kubeclient.Config(pki.KubeconfigOf(c.paths, c.certificate))
		if err != nil {
			return nil, err
		}
		to.url = own.Host
	}
	response, err := peer.New(to.url, identity, 0).Open(ctx, method, path, body)
	if errors.Is(err, peer.ErrUnreachable) {
		return nil, fmt.Errorf("no response: %w", err)
	}
	return response, err
}
