package deletions

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Path is the path on API servers that lists the snapshots. Each file is below it. Only servers may use it.
const Path = "/v1-kelp/deleted-objects/"

const (
	// flushTimeout is how long a server may take to save the deletions that precede a request for its list.
	flushTimeout = 20 * time.Second
	askTimeout   = flushTimeout + 5*time.Second
	// registryTimeout covers an election of etcd.
	registryTimeout = 10 * time.Second
)

// listing is the response for Path.
type listing struct {
	Entries []Entry `json:"entries"`
	// Problem says why the latest deletions may be missing.
	Problem string `json:"problem,omitempty"`
}

// Unanswered is a server that may have further snapshots.
type Unanswered struct {
	Server string
	Cause  error
}

// Error names the server and the cause.
func (u Unanswered) Error() string {
	return fmt.Sprintf("server %s has not listed all its snapshots of deleted objects: %v", u.Server, u.Cause)
}

// Client reaches the snapshots of all servers from one of them.
type Client struct {
	paths   config.Paths
	node    string
	servers func(context.Context) ([]server, error)
}

type server struct {
	name   string
	client peer.Client
}

// NewClient returns the client for a command on a server.
func NewClient(cfg config.Config) Client {
	return Client{paths: cfg.Paths(), node: cfg.Node.Name, servers: func(ctx context.Context) ([]server, error) { return serversOf(ctx, cfg) }}
}

// serversOf returns the servers of the cluster, this one first.
func serversOf(ctx context.Context, cfg config.Config) ([]server, error) {
	rest, err := kubeclient.Config(pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil {
		return nil, err
	}
	own, err := peer.ForConfig(rest)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	documents := state.Open(cfg)
	defer documents.Close()
	machines, err := registry.List(ctx, documents)
	if err != nil {
		return nil, fmt.Errorf("list servers: %w", err)
	}
	servers := []server{{cfg.Node.Name, own}}
	for _, m := range machines {
		if m.Role == registry.Server && m.State == registry.Joined && m.API != "" && m.Name != cfg.Node.Name {
			servers = append(servers, server{m.Name, own.At(m.API)})
		}
	}
	return servers, nil
}

// List returns the snapshots of a namespace, or of all namespaces for "", the oldest first. Each server first saves
// the deletions that were acknowledged before the call. It returns an error if it cannot list the servers.
func (c Client) List(ctx context.Context, namespace string) ([]Entry, []Unanswered, error) {
	servers, err := c.servers(ctx)
	if err != nil {
		return nil, nil, err
	}
	var unanswered []Unanswered
	byName := map[string]Entry{}
	for _, a := range fanout.Ask(ctx, servers, askTimeout, func(ctx context.Context, s server) ([]Entry, error) { return s.list(ctx, namespace) }) {
		if a.Err != nil {
			unanswered = append(unanswered, Unanswered{a.Machine.name, a.Err})
		}
		for _, e := range a.Value {
			byName[e.Name] = merge(byName[e.Name], e, a.Machine.name)
		}
	}
	return slices.SortedFunc(maps.Values(byName), compareEntries), unanswered, ctx.Err()
}

// ListLocal returns the snapshots on the disk of this server, the oldest first. kelp need not run.
func (c Client) ListLocal() ([]Entry, error) {
	list, err := dirOf(c.paths).list("")
	for i := range list {
		list[i].Servers = []string{c.node}
	}
	return list, err
}

func (s server) list(ctx context.Context, namespace string) ([]Entry, error) {
	var answer listing
	err := s.client.Call(ctx, http.MethodGet, Path+"?"+url.Values{"namespace": {namespace}}.Encode(), nil, &answer)
	switch {
	case errors.Is(err, peer.ErrUnsupported): // its version saves none
		return nil, nil
	case answer.Problem != "":
		return answer.Entries, errors.New(answer.Problem)
	}
	return answer.Entries, err
}

// merge adds the entry of a server to what others have listed with that name. A server that has caught up after a
// restart has dated the deletions too late, so the earliest description wins.
func merge(known, e Entry, server string) Entry {
	servers := append(known.Servers, server)
	if known.Name == "" || e.Created.Before(known.Created) {
		known = e
	}
	known.Servers = servers
	return known
}
