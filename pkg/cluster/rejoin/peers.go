package rejoin

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/attempts"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// requestTimeout limits a request to another server. An unreachable server delays each start by
	// as much.
	requestTimeout = 2 * time.Second
	// confirmTimeout is how long a start waits for the confirmation of newer data. The server that has
	// it may be starting, too.
	confirmTimeout = 15 * time.Second
	// epochDocument is the name of the epoch in the datastore.
	epochDocument = "epoch"
)

// Peers sends requests to other servers. TLS certificates prove that they are servers.
type Peers struct {
	config config.Config
	// reported returns what a server reports. It responds also without quorum.
	reported func(context.Context, membership.Server) (join.Report, error)
	// confirmed returns the epoch in the etcd cluster of a server. Only a quorum can respond.
	confirmed func(context.Context, membership.Server) (fencing.Epoch, error)
	timeout   time.Duration // for a confirmation during a start
}

// NewPeers returns the peers of a server that is starting. It waits for an unreachable one only once.
func NewPeers(cfg config.Config) Peers {
	p := newPeers(cfg)
	var failed sync.Map
	p.reported = func(ctx context.Context, s membership.Server) (join.Report, error) {
		if err, found := failed.Load(s.API); found {
			return join.Report{}, err.(error)
		}
		report, err := join.ReportOf(ctx, cfg.Paths(), s.API, cfg.Node.IPs)
		if ctx.Err() != nil && err != nil {
			failed.Store(s.API, err)
		}
		return report, err
	}
	confirmed := p.confirmed
	p.confirmed = func(ctx context.Context, s membership.Server) (fencing.Epoch, error) {
		if err := pki.New(cfg).Ensure(ctx); err != nil { // the certificates in an old backup have expired
			return fencing.Epoch{}, err
		}
		return confirmed(ctx, s)
	}
	return p
}

func newPeers(cfg config.Config) Peers {
	reported := func(ctx context.Context, s membership.Server) (join.Report, error) {
		return join.ReportOf(ctx, cfg.Paths(), s.API, nil)
	}
	confirmed := func(ctx context.Context, s membership.Server) (fencing.Epoch, error) {
		connect := func() (*clientv3.Client, error) { return datastore.MemberClient(cfg.Paths(), s.Address) }
		documents := state.New(state.Options{Connect: connect, Paths: cfg.Paths(), Server: cfg.Node.Name})
		epoch, err := state.Get[fencing.Epoch](ctx, documents, epochDocument) // a linearizable read
		return epoch, errors.Join(err, documents.Close())
	}
	return Peers{config: cfg, reported: reported, confirmed: confirmed, timeout: confirmTimeout}
}

// ask returns the reports of the servers that respond.
func (p Peers) ask(ctx context.Context, servers []membership.Server) (responses []response) {
	for _, a := range fanout.Ask(ctx, servers, requestTimeout, p.reported) {
		if a.Err == nil {
			responses = append(responses, response{a.Machine, a.Value})
		}
	}
	return responses
}

// confirm returns nil if a quorum of the etcd members of one of the servers has the newest epoch.
func (p Peers) confirm(ctx context.Context, found comparison) error {
	if len(found.servers) == 0 {
		return errors.New("none of them responds")
	}
	var problems []error
	for _, s := range found.servers {
		request, cancel := context.WithTimeout(ctx, requestTimeout)
		epoch, err := p.confirmed(request, s)
		cancel()
		if err == nil && epoch.ID == found.newest.ID {
			return nil
		}
		if err == nil {
			err = fmt.Errorf("etcd has epoch %q, want %q", epoch.ID, found.newest.ID)
		}
		problems = append(problems, fmt.Errorf("confirm epoch with server %s: %w", s.Name, err))
	}
	return attempts.Join(problems...)
}

// Known returns the generation of this server's data, and the other servers.
func Known(cfg config.Config) (fencing.Known, error) {
	stored, _, err := membership.Read(cfg.Paths())
	if err != nil {
		return fencing.Known{}, err
	}
	own, err := datastore.Generation(cfg)
	return fencing.Known{Generation: own, Servers: stored.Servers}, err
}
