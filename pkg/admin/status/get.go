package status

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/admin/internal/reach"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// timeout limits Get, so that kelp status shows this machine soon when the cluster does not
// respond.
const timeout = 3 * time.Second

// Get summarizes the cluster. Components are those of this machine: Get sends no requests to an API
// server that is not ready.
func Get(ctx context.Context, cfg config.Config, components []supervisor.Status) Cluster {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var (
		c       Cluster
		found   objects.Cluster
		members []voters.Member
		down    map[string]bool
		silent  map[string]bool
		peers   []reach.Peer
		others  evidence.MachineProblems
		running sync.WaitGroup
	)
	running.Go(func() { down = unreachableServers(ctx, cfg) })
	server, _ := bundle.Installed(cfg.Paths())
	running.Go(func() {
		if list, err := pki.List(cfg); err == nil {
			c.Certificate = nextExpiry(list, time.Now())
		}
	})
	if server {
		c.Datastore.Kind = datastore.Kind(cfg)
		running.Go(func() { peers = reach.Peers(ctx, cfg) })
		running.Go(func() { others = evidence.AskMachines(ctx, cfg) })
		running.Go(func() {
			var err error
			if members, err = etcdMembers(ctx, cfg); err != nil {
				c.Datastore.Problem = err.Error()
			}
		})
		running.Go(func() { c.Drill = getDrill(ctx, cfg, apiProblem(components)) })
	}
	if c.Problem = apiProblem(components); c.Problem == "" {
		running.Go(func() {
			found, c.Problem = list(ctx, cfg, server)
			if server {
				silent = evidence.SilentNodes(ctx, cfg, found.Nodes)
			}
		})
		if server {
			running.Go(func() { c.Volumes = getVolumes(ctx, cfg) })
			running.Go(func() { c.Stored = getStored(ctx, cfg) })
		}
	}
	running.Wait()
	c.add(found, members)
	c.agent = !server
	c.markDown(down)
	c.markSilent(silent)
	for _, p := range peers {
		c.addProblems(p.Name, true, p.Problems)
	}
	c.addReports(others)
	c.addProblems(cfg.Node.Name, server, componentProblems(components))
	c.Floating = floating.Statuses(cfg.Paths(), found.Nodes)
	return c
}

// unreachableServers returns which of the servers that this machine knows do not respond. A Node
// becomes unreachable only 40 seconds after its server, and some servers have none.
func unreachableServers(ctx context.Context, cfg config.Config) map[string]bool {
	cluster, _, _ := membership.Read(cfg.Paths()) // if it is damaged, the servers are unknown
	errs := make([]error, len(cluster.Servers))
	var running sync.WaitGroup
	for i, s := range cluster.Servers {
		running.Go(func() { errs[i] = reach.Dial(ctx, s.API) })
	}
	running.Wait()
	down := map[string]bool{}
	for i, s := range cluster.Servers {
		// A server has no address until its first start. Meanwhile etcd lists it as joining.
		down[s.Name] = s.API != "" && errs[i] != nil
	}
	return down
}

// apiProblem returns why the API server of this machine is not available, or "".
func apiProblem(components []supervisor.Status) string {
	for _, c := range components {
		if c.Name == names.APIServer && c.State != supervisor.Ready && c.State != supervisor.Degraded {
			return "the API server is " + string(c.State)
		}
	}
	return ""
}

// etcdMembers returns the members of etcd, none with another datastore.
func etcdMembers(ctx context.Context, cfg config.Config) ([]voters.Member, error) {
	if datastore.Kind(cfg) != config.DatastoreEtcd {
		return nil, nil
	}
	client, err := datastore.New(cfg).Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return voters.Observe(ctx, client)
}

func list(ctx context.Context, cfg config.Config, server bool) (found objects.Cluster, problem string) {
	client, err := objects.Connect(cfg, server)
	if err != nil {
		return found, err.Error()
	}
	found = client.ListForStatus(ctx, cfg.Node.Name, server)
	for _, resource := range []string{"nodes", "leases", "snapshots"} {
		if err := found.Errs[resource]; err != "" {
			return found, fmt.Sprintf("cannot list %s: %s", resource, err)
		}
	}
	if !server {
		problem = "this is an agent: run kelp status on a server to see the other nodes"
	}
	return found, problem
}
