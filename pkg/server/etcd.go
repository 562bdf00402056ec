package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/election"
	"github.com/kelp-project/kelp/pkg/cluster/loadbalancer"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// leaseTimeout is how long a join request waits until this server has the leader lease. The other
// server retries.
const leaseTimeout = 10 * time.Second

// addServer returns a function that prepares the cluster for another server. With SQLite it
// restarts this server, which then migrates its data to etcd. With etcd it starts the leader
// election. Until the cluster is prepared, the function returns a temporary registry.RejectedError.
func addServer(current func() config.Config, candidate *election.Candidate, restart func()) func(context.Context) error {
	return func(ctx context.Context) error {
		cfg := current()
		if datastore.Kind(cfg) != config.DatastoreSQLite {
			ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
			defer cancel()
			if err := candidate.StartElection(ctx); err != nil {
				return &registry.RejectedError{Temporary: true, Reason: "the server has no leader lease yet: " + err.Error()}
			}
			return datastore.MarkShared(cfg)
		}
		if err := datastore.RequestMove(cfg, time.Now()); err != nil {
			return &registry.RejectedError{Reason: err.Error()}
		}
		log.G(ctx).Info("another server is joining, restarting to migrate data from SQLite to etcd")
		r := save.Pinned(store.BeforeMove)
		if _, err := save.Live(ctx, save.SourceOf(cfg), r); err != nil {
			log.G(ctx).WithError(err).Warn("failed to save snapshot before migration, keeping the SQLite files")
		}
		restart()
		return &registry.RejectedError{Temporary: true, Reason: "the server is migrating its data to etcd"}
	}
}

// newEtcdBalancer returns the load balancer between this server and the etcd members, or nil
// without embedded etcd. The local member may not have its data or a vote yet.
func newEtcdBalancer(ds *datastore.Datastore) (*loadbalancer.Balancer, error) {
	if !ds.LoadBalanced() {
		return nil, nil
	}
	return loadbalancer.New(loadbalancer.Options{
		Address: net.JoinHostPort("127.0.0.1", strconv.Itoa(etcd.LoadBalancerPort)),
		Servers: ds.Members(), Prefer: datastore.LocalMember, Check: ds.MemberChecker(),
	})
}

// etcdProblem returns a function that describes the first unhealthy etcd member, or returns "". An
// upgrade must not stop another member meanwhile.
func etcdProblem(cfg config.Config, ds *datastore.Datastore) func(context.Context) string {
	return func(ctx context.Context) string {
		if datastore.Kind(cfg) != config.DatastoreEtcd {
			return ""
		}
		members, err := ds.ObserveMembers(ctx)
		if err != nil {
			return err.Error()
		}
		for _, m := range members {
			if m.Problem != "" {
				return fmt.Sprintf("etcd member %s: %s", m.Name, m.Problem)
			}
		}
		return ""
	}
}

// recordRemoval returns a Run for the datastore that writes a file if the cluster has removed this
// server. The next start then fails with a reason and does not start a cluster with old data.
func recordRemoval(cfg config.Config, run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		err := run(ctx)
		if !errors.Is(err, etcd.ErrRemoved) {
			return err
		}
		return errors.Join(err, removedError(cfg), MarkRemoved(cfg))
	}
}

// MarkRemoved records that the cluster has removed this server.
func MarkRemoved(cfg config.Config) error {
	return atomicfile.Write(cfg.Paths().Removed, []byte(time.Now().UTC().Format(time.RFC3339)+"\n"), 0o600)
}

func removedError(cfg config.Config) error {
	return fmt.Errorf("this server was removed from its cluster: to keep its name and volumes, start it as an agent with an agent token; to join again as a new server, run kelp-killall.sh, move %s away, and start kelp server with --server and --token", cfg.Paths().Membership())
}

// checkRemoved returns an error if the cluster has removed this server.
func checkRemoved(cfg config.Config) error {
	if atomicfile.Exists(cfg.Paths().Removed) {
		return removedError(cfg)
	}
	return nil
}
