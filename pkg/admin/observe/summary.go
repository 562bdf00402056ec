package observe

import (
	"context"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

// Scope says what CollectSummary reads.
type Scope struct {
	// Timeout limits the requests to the API and the datastore.
	Timeout time.Duration
	// OnlyMachines leaves out applications and volumes.
	OnlyMachines bool
	// NoAPI is why the API server need not be tried, or "".
	NoAPI string
	// Machines returns the reports of all machines. The default is AskMachines.
	Machines func(context.Context, config.Config) Machines
}

// CollectSummary gathers the part of the doctor's evidence that the verdicts need. It only reads. An agent
// gets only its own Node.
func CollectSummary(ctx context.Context, cfg config.Config, scope Scope) Evidence {
	server, _ := bundle.Installed(cfg.Paths()) // the request to the API fails with this error, too
	if scope.Machines == nil {
		scope.Machines = AskMachines
	}
	limited, cancel := context.WithTimeout(ctx, scope.Timeout)
	defer cancel()
	var (
		running sync.WaitGroup
		reports Machines
		store   Datastore
		listed  Volumes
	)
	if server {
		running.Go(func() { reports = scope.Machines(ctx, cfg) })
		running.Go(func() { store = observeMembers(limited, cfg) })
	}
	if server && !scope.OnlyMachines && scope.NoAPI == "" {
		running.Go(func() { listed = listVolumes(limited, cfg) })
	}
	e := collectObjects(ctx, cfg, server, scope)
	running.Wait()
	e.Machines = reports
	e.Datastore = store
	e.Volumes = listed
	e.Floating = floating.Statuses(cfg.Paths(), e.Cluster.Nodes)
	return e
}

// collectObjects returns the evidence that comes from the API.
func collectObjects(ctx context.Context, cfg config.Config, server bool, scope Scope) Evidence {
	e := Evidence{Now: time.Now(), Config: cfg, Server: server, API: API{Err: scope.NoAPI}}
	if scope.NoAPI != "" {
		return e
	}
	client, err := objects.Connect(cfg, server)
	if err != nil {
		e.API.Err = err.Error()
		return e
	}
	limited, cancel := context.WithTimeout(ctx, scope.Timeout)
	defer cancel()
	e.API = checkReadyz(limited, client)
	if !e.API.Available() {
		return e
	}
	if server && !scope.OnlyMachines && e.API.Fault() == "" {
		all, err := CollectApplications(ctx, cfg, scope.Timeout)
		if err != nil {
			e.API.Err = err.Error()
			return e
		}
		all.API = e.API
		return all
	}
	e.Cluster = client.ListForStatus(limited, cfg.Node.Name, server)
	e.Failover.Silent = SilentNodes(ctx, cfg, e.Cluster.Nodes)
	return e
}

// observeMembers returns the kind of the datastore, and the members and alarms if it is etcd.
func observeMembers(ctx context.Context, cfg config.Config) Datastore {
	d := Datastore{Kind: datastore.Kind(cfg)}
	if d.Kind != config.DatastoreEtcd {
		return d
	}
	client, err := datastore.New(cfg).Client()
	if err != nil {
		d.Err = err.Error()
		return d
	}
	defer client.Close()
	members, err := voters.Observe(ctx, client)
	if err != nil {
		d.Err = err.Error()
	}
	d.setMembers(members)
	return d
}
