package failover

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

// Path is where a server tells other servers which machines it reaches.
const Path = "/v1-kelp/reachability"

const askTimeout = 2 * time.Second

// Witness knows which machines this server reaches.
type Witness struct {
	Name      string    // of this server
	Started   time.Time // of this process
	Machines  func(context.Context) ([]registry.Machine, error)
	Probe     func(node string) peers.State
	HasTunnel func(node string) bool
	// SilentSince and CheckAnswers are the methods of peers.Prober.
	SilentSince  func(node string) time.Time
	CheckAnswers func() error
}

// opinion is what one server knows about one machine.
type opinion struct {
	Probe peers.State `json:"probe,omitempty"`
	// Connected is set for the server itself, and for an agent with a working tunnel.
	Connected bool `json:"connected,omitempty"`
}

func (o opinion) silent() bool  { return o.Probe == peers.Silent }
func (o opinion) reached() bool { return o.Probe == peers.Alive || o.Connected }

// report has the opinions of one server, by the name of the machine.
type report struct {
	// Settled is false just after the server's start, when other machines may be starting, too.
	Settled  bool               `json:"settled"`
	Machines map[string]opinion `json:"machines"`
}

func (w Witness) opinionOf(node string) opinion {
	return opinion{Probe: w.Probe(node), Connected: node == w.Name || w.HasTunnel(node)}
}

func (w Witness) report(machines []registry.Machine) report {
	r := report{Settled: time.Since(w.Started) >= settleTime, Machines: map[string]opinion{}}
	for _, m := range machines {
		r.Machines[m.Name] = w.opinionOf(m.Name)
	}
	return r
}

// ServeHTTP responds with this server's opinions of all machines.
func (w Witness) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	machines, err := w.Machines(r.Context())
	if err != nil {
		http.Error(out, err.Error(), http.StatusServiceUnavailable)
		return
	}
	out.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(out).Encode(w.report(machines)) // fails if the leader has stopped waiting
}

// askServers returns a report for each server. That of an unreachable one is empty.
func (w Witness) askServers(ctx context.Context, client peer.Client) (reports, error) {
	machines, err := w.Machines(ctx)
	if err != nil {
		return nil, err
	}
	others := slices.DeleteFunc(slices.Clone(machines), func(m registry.Machine) bool {
		return m.Role != registry.Server || m.State == registry.Evicted || m.Name == w.Name
	})
	return append(reportsOf(ctx, client, others), w.report(machines)), nil
}

// reportsOf returns a report for each server. That of a server that gives none has no opinions about others.
func reportsOf(ctx context.Context, client peer.Client, servers []registry.Machine) (all reports) {
	ask := func(ctx context.Context, server registry.Machine) (r report, err error) {
		err = client.At(server.API).Call(ctx, http.MethodGet, Path, nil, &r)
		return r, err
	}
	for _, a := range fanout.Ask(ctx, servers, askTimeout, ask) {
		if a.Err == nil {
			all = append(all, a.Value)
			continue
		}
		log.G(ctx).WithError(a.Err).WithField("node", a.Machine.Name).Debug("failed to ask server for reachable machines")
		// A server that is older or still starts has no opinions, but its response shows that it runs.
		_, responded := errors.AsType[*peer.StatusError](a.Err)
		all = append(all, report{Machines: map[string]opinion{a.Machine.Name: {Connected: responded}}})
	}
	return all
}
