package rejoin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// interval is how often a running server compares its generation with those of the others.
	interval = 15 * time.Second
	// downInterval replaces it while an etcd member is missing. That server may come back with an old
	// copy of the data, and accepts writes until it is notified.
	downInterval = time.Second
)

// Monitor compares a running server that uses etcd with the others.
type Monitor struct {
	peers     Peers
	datastore *datastore.Datastore
	documents *state.Store
	restart   func()
	last      atomic.Pointer[comparison]
}

// NewMonitor returns a monitor. It calls restart when this server's data is superseded.
func NewMonitor(cfg config.Config, ds *datastore.Datastore, documents *state.Store, restart func()) *Monitor {
	m := &Monitor{peers: newPeers(cfg), datastore: ds, documents: documents, restart: restart}
	m.last.Store(&comparison{})
	return m
}

// Run compares generations until ctx is done.
func (m *Monitor) Run(ctx context.Context) error {
	var publishing sync.WaitGroup
	defer publishing.Wait()
	publishing.Go(func() { _ = poll.Forever(ctx, m.publish) }) // fails only when ctx is done
	poll.Pause(ctx, interval)                                  // the start has compared them
	loop := poll.Loop{Every: interval, Warning: "failed to compare generations with the other servers"}
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		complete, err := m.check(ctx)
		if !complete {
			return downInterval, err
		}
		return interval, err
	})
}

// check compares once and acts on the result. It reports whether all etcd members responded with
// data that they share.
func (m *Monitor) check(ctx context.Context) (complete bool, err error) {
	own, err := Known(m.peers.config)
	if err != nil {
		return true, err
	}
	responses := m.peers.ask(ctx, own.Servers)
	complete = !slices.ContainsFunc(own.Servers, func(s membership.Server) bool {
		return s.Etcd && !slices.ContainsFunc(responses, func(r response) bool { return r.server == s && !r.Alone() })
	})
	found := compare(own.Generation, responses)
	found.alone = slices.DeleteFunc(found.alone, func(r response) bool { return !m.belongs(ctx, own.Generation, r) })
	health.Report(ctx, health.ServerOutdated, found.outdated())
	if before := m.last.Swap(&found); !slices.Equal(before.conflicts, found.conflicts) {
		found.logConflicts(ctx, m.peers.config.Paths())
	}
	if !found.superseded {
		return complete, m.notify(ctx, own, found.alone)
	}
	if err := m.peers.confirm(ctx, found); err != nil {
		return complete, err
	}
	log.G(ctx).WithField("servers", serverNames(found.servers)).Warn("cluster was restored or reset on another server, restarting to rejoin it")
	m.restart()
	<-ctx.Done()
	return true, nil
}

// belongs reports whether a server with older data is one of this cluster. If a snapshot was restored
// on a spare machine as a drill, the servers that it lists are not.
func (m *Monitor) belongs(ctx context.Context, own fencing.Generation, r response) bool {
	if r.ID == own.ID {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	urls, err := m.datastore.ClientURLs(ctx)
	return err == nil && slices.Contains(urls, "https://"+datastore.MemberAt(r.server.Address.String()))
}

// notify sends this server's generation to servers that run with an old copy of the data.
func (m *Monitor) notify(ctx context.Context, own fencing.Known, outdated []response) error {
	cfg := m.peers.config
	self := membership.Server{Name: cfg.Node.Name, Address: cfg.Node.IPs[0], API: registry.APIAddress(cfg), Etcd: true}
	own.Servers = append(own.Servers, self)
	var problems []error
	for _, r := range outdated {
		log.G(ctx).WithField("node", r.server.Name).WithField("address", r.server.API).Warn("server runs with older data as a second cluster, notifying it")
		request, cancel := context.WithTimeout(ctx, requestTimeout)
		problems = append(problems, join.Supersede(request, cfg.Paths(), r.server.API, own))
		cancel()
	}
	return errors.Join(problems...)
}

// publish writes the epoch of this server's data to the datastore unless that has a newer one.
func (m *Monitor) publish(ctx context.Context) error {
	own, err := fencing.Current(m.peers.config.Paths())
	if err != nil || own.ID == "" {
		return err
	}
	return state.Update(ctx, m.documents, epochDocument, func(e *fencing.Epoch) error {
		if !e.Supersedes(own) { // a restored snapshot contains an older epoch, or that of another cluster
			*e = own
		}
		return nil
	})
}

// Ready returns an error if other servers were restored or reset independently.
func (m *Monitor) Ready(context.Context) error {
	if conflicts := m.last.Load().conflicts; len(conflicts) > 0 {
		return fmt.Errorf("%s: %s", epochConflict, strings.Join(conflicts, " "))
	}
	return nil
}

// Message names the servers that run with an old copy of the data, or is "".
func (m *Monitor) Message() string {
	if err := m.last.Load().outdated(); err != nil {
		return strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	return ""
}

// outdated returns a problem for each of these servers.
func (c comparison) outdated() error {
	var problems []error
	for _, r := range c.alone {
		cause := fmt.Sprintf("server %s at %s runs with older data, as a second cluster", r.server.Name, r.server.API)
		problems = append(problems, health.Problem{Code: health.ServerOutdated, Object: r.server.Name, Cause: cause})
	}
	return errors.Join(problems...)
}
