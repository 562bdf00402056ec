package observe

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/internal/reach"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// maxReport limits the bytes from an agent.
	maxReport = 256 << 10
	// joinTime is how long a new agent may take until it has a tunnel.
	joinTime = 2 * time.Minute
)

// AskServers returns the other servers that this one knows. It needs neither the datastore nor the API.
func AskServers(ctx context.Context, paths config.Paths, timeout time.Duration) (found Machines) {
	cluster, _, err := membership.Read(paths)
	if err != nil {
		return Machines{Err: err.Error()}
	}
	if len(cluster.Servers) == 0 {
		return found
	}
	identity, err := serverIdentity(paths)
	if err != nil {
		return Machines{Err: err.Error()}
	}
	ask := func(ctx context.Context, s membership.Server) (Machine, error) {
		return askServer(ctx, s, identity, timeout)
	}
	for _, a := range fanout.Ask(ctx, cluster.Servers, 0, ask) {
		found.List = append(found.List, a.Value.after(a.Err))
	}
	return found
}

func serverIdentity(paths config.Paths) (*tls.Config, error) {
	conf, err := kubeclient.Config(pki.KubeconfigOf(paths, pki.Kelp))
	if err != nil {
		return nil, err
	}
	conf.ServerName = "kubernetes" // all servers have this name
	return rest.TLSConfigFor(conf)
}

// OtherServers returns a client for each server of AskServers that has started, by name.
func OtherServers(paths config.Paths) (map[string]peer.Client, error) {
	cluster, _, err := membership.Read(paths)
	if err != nil || len(cluster.Servers) == 0 {
		return nil, err
	}
	identity, err := serverIdentity(paths)
	if err != nil {
		return nil, err
	}
	clients := map[string]peer.Client{}
	for _, s := range cluster.Servers {
		if s.API != "" {
			clients[s.Name] = peer.New("https://"+s.API, identity, 0)
		}
	}
	return clients, nil
}

func askServer(ctx context.Context, s membership.Server, identity *tls.Config, timeout time.Duration) (Machine, error) {
	m := Machine{Name: s.Name, Server: true}
	if s.API == "" {
		m.Joining = true
		return m, errors.New("it has not started yet")
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := peer.New("https://"+s.API, identity, timeout).Call(limited, http.MethodGet, ReportPath, nil, &m.Report)
	if err != nil { // a server that is only late still completes a handshake
		m.Unreachable = reach.Dial(ctx, s.API) != nil && ctx.Err() == nil
	}
	return m, err
}

// after returns the machine with the error of the request for its report.
func (m Machine) after(err error) Machine {
	if err != nil {
		m.Report = Report{}
		m.Err = RequestCause(err.Error())
	}
	return m
}

// Tunnels are the connections of agents to this server.
type Tunnels interface {
	Nodes() []string
	Do(ctx context.Context, method, node, path, query string) (*http.Response, error)
}

// AskAgents returns all agents of the registry. If that cannot be read, it returns those with a tunnel.
func AskAgents(ctx context.Context, documents *state.Store, tunnels Tunnels, timeout time.Duration) (found Machines) {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout) // also if hundreds are silent
	defer cancel()
	reading, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	agents, err := registry.List(reading, documents)
	agents = slices.DeleteFunc(agents, func(m registry.Machine) bool { return m.Role == registry.Server || m.State != registry.Joined })
	if err != nil {
		found.Err = "read the list of machines: " + RequestCause(err.Error())
		agents = nil
		for _, name := range tunnels.Nodes() {
			agents = append(agents, registry.Machine{Name: name})
		}
	}
	found.List = askAgents(ctx, agents, tunnels, timeout)
	return found
}

func askAgents(ctx context.Context, agents []registry.Machine, tunnels Tunnels, timeout time.Duration) (list []Machine) {
	ask := func(ctx context.Context, m registry.Machine) (Report, error) { return askAgent(ctx, tunnels, m.Name) }
	for _, a := range fanout.Ask(ctx, agents, timeout, ask) {
		m := Machine{Name: a.Machine.Name, Report: a.Value.ofAgent()}
		m.Joining = a.Err != nil && time.Since(a.Machine.Joined) < joinTime
		list = append(list, m.after(a.Err))
	}
	return list
}

func askAgent(ctx context.Context, tunnels Tunnels, name string) (r Report, err error) {
	response, err := tunnels.Do(ctx, http.MethodGet, name, ReportPath, "")
	if err != nil {
		return r, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return r, fmt.Errorf("it responds with the status %d", response.StatusCode)
	}
	err = json.NewDecoder(io.LimitReader(response.Body, maxReport)).Decode(&r)
	return r, err
}

// With returns the machines of both lists. Of a machine that changes its role, the first entry counts.
func (ms Machines) With(others Machines) Machines {
	all := Machines{List: slices.Clone(ms.List), Err: cmp.Or(ms.Err, others.Err)}
	for _, m := range others.List {
		if _, known := ms.Named(m.Name); !known {
			all.List = append(all.List, m)
		}
	}
	return all
}
