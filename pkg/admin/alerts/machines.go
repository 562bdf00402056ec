package alerts

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// Path is where servers ask a machine for its Report: on the API's port, or through the tunnel.
const Path = "/v1-kelp/problems"

const (
	askTimeout = 5 * time.Second
	maxAsking  = 100       // agents at a time
	maxReport  = 256 << 10 // bytes from an agent
)

// Report is what a machine says about itself.
type Report struct {
	Problems []health.Problem `json:"problems"`
	Leads    bool             `json:"leads,omitempty"`
}

// Machine reports the problems of this machine.
type Machine struct {
	Snapshot func() supervisor.Snapshot
	Findings func() []health.Problem
	Leads    func() bool // nil on an agent
}

func (m Machine) report() Report {
	return Report{Problems: slices.Concat(m.Findings(), m.Snapshot().Problems), Leads: m.Leads != nil && m.Leads()}
}

// ServeHTTP responds with the Report.
func (m Machine) ServeHTTP(w http.ResponseWriter, _ *http.Request) { respond(w, m.report()) }

func respond(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // fails if the client has stopped waiting
}

// askServers adds the reports of the other servers. One that is older or still starts gives none.
func (e *observation) askServers(ctx context.Context, paths config.Paths) error {
	cluster, _, err := membership.Read(paths)
	if err != nil || len(cluster.Servers) == 0 {
		return err
	}
	conf, err := kubeclient.Config(pki.KubeconfigOf(paths, pki.Kelp))
	if err != nil {
		return err
	}
	conf.ServerName = "kubernetes" // all servers have this name
	identity, err := rest.TLSConfigFor(conf)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, s := range cluster.Servers {
		e.members = append(e.members, s.Name)
		asking.Go(func() {
			var r Report
			err := peer.New("https://"+s.API, identity, askTimeout).Call(ctx, http.MethodGet, Path, nil, &r)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				e.servers[s.Name] = r
			} else if errors.Is(err, peer.ErrUnreachable) {
				e.unreachable[s.Name] = err.Error()
			}
		})
	}
	asking.Wait()
	return nil
}

// askAgents returns the reports of the agents that have a tunnel to this server.
func askAgents(ctx context.Context, tunnels *tunnel.Hub) map[string]Report {
	reports := map[string]Report{}
	var mu sync.Mutex
	var asking errgroup.Group
	asking.SetLimit(maxAsking)
	for _, name := range tunnels.Nodes() {
		asking.Go(func() error {
			if r, ok := askAgent(ctx, tunnels, name); ok {
				mu.Lock()
				defer mu.Unlock()
				reports[name] = r
			}
			return nil
		})
	}
	_ = asking.Wait() // the survey reports lost nodes
	return reports
}

func askAgent(ctx context.Context, tunnels *tunnel.Hub, name string) (r Report, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	response, err := tunnels.Do(ctx, http.MethodGet, name, Path, "")
	if err != nil {
		return r, false
	}
	defer response.Body.Close()
	err = json.NewDecoder(io.LimitReader(response.Body, maxReport)).Decode(&r)
	return r, err == nil && response.StatusCode == http.StatusOK
}

// problemsOfOthers returns the problems of the other machines that answer in time.
func (s *Sender) problemsOfOthers(ctx context.Context) evidence.MachineProblems {
	ctx, cancel := context.WithTimeout(ctx, evidence.MachinesTimeout)
	defer cancel()
	e := observation{servers: map[string]Report{}, unreachable: map[string]string{}}
	var asking sync.WaitGroup
	asking.Go(func() { e.agents = askAgents(ctx, s.Tunnels) })
	_ = e.askServers(ctx, s.Config.Paths()) // the agents can answer without them
	asking.Wait()
	maps.Copy(e.agents, e.servers)
	delete(e.agents, s.Config.Node.Name)

	found := evidence.MachineProblems{}
	for name, r := range e.agents {
		for _, p := range r.Problems[:min(len(r.Problems), maxPerAgent)] {
			found[name] = append(found[name], health.Problem{
				Code: health.Code(printable.Shorten(string(p.Code), 60)), Object: printable.Shorten(p.Object, 340), Severity: p.Severity,
				Cause: printable.Shorten(printable.Redact(p.Cause), causeBytes),
			})
		}
	}
	return found
}
