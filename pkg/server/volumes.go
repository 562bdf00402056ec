package server

import (
	"context"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// volumeBackups are the parts of a server that back up, restore and move volumes.
type volumeBackups struct {
	stores   *volumes.Stores
	worker   *volumes.Worker
	trash    *volumes.Sweeper
	endpoint *volumes.Endpoint
}

func newVolumeBackups(s *subsystems) volumeBackups {
	stores := volumes.NewStores(func(ctx context.Context) (volumes.Bucket, error) {
		return backup.VolumeBucket(ctx, s.configured.S3, s.connect)
	})
	return volumeBackups{
		stores: stores, worker: volumes.NewWorker(volumes.MachineOf(s.config), stores), trash: volumes.NewSweeper(s.config),
		endpoint: &volumes.Endpoint{Documents: s.documents, Stores: stores, Identify: s.join.NodeFromCertificate},
	}
}

// jobs returns the endpoint at which the leader reaches the workers of all machines.
func (v volumeBackups) jobs(p *nodeProxy) endpoint {
	return endpoint{volumes.ServerPath, p.forServers(volumes.ServerPath, volumes.NodePath, v.worker), []string{http.MethodGet, http.MethodPut, http.MethodDelete}}
}

func volumeJobs(s *subsystems) []supervisor.Component {
	// It does not wait for the API, because it may have to thaw pods.
	return []supervisor.Component{{Name: names.VolumeJobs, Run: func(ctx context.Context) error {
		group, ctx := errgroup.WithContext(ctx)
		group.Go(func() error { return s.volumes.worker.Run(ctx) })
		group.Go(func() error {
			if err := s.waitForServing()[0].Until(ctx); err != nil {
				return nil // kelp stops
			}
			return volumes.Recover(ctx, s.config, s.documents, s.volumes.stores)
		})
		return group.Wait()
	}}, {Name: names.VolumeTrash, Run: s.volumes.trash.Run}}
}

func volumeOperations(s *subsystems) []supervisor.Component {
	return []supervisor.Component{{
		Name: names.VolumeOperations, After: []string{names.APIServer},
		Run: func(ctx context.Context) error { return volumes.Lead(ctx, s.config, s.documents) },
	}}
}

// volumeMetrics returns the source of the metrics of volumes. Only the leader reports them.
func volumeMetrics(s *subsystems) func() []metrics.Volume {
	return metrics.Cached(30*time.Second, func() (list []metrics.Volume, err error) {
		if datastore.Kind(s.config) != config.DatastoreSQLite && !s.election.IsLeader() {
			return nil, nil
		}
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		cluster, err := volumes.Connect(s.documents, s.kubeconfig)
		if err != nil {
			return nil, err
		}
		found, err := cluster.ListIfUsed(ctx, s.snapshots.Settings())
		for _, v := range found {
			m := metrics.Volume{Overdue: v.Unprotected != "", Used: v.Used, Requested: v.Requested}
			if m.Namespace, m.Claim, _ = strings.Cut(v.Claim, "/"); v.Last != nil {
				m.BackedUp = v.Last.Time
			}
			list = append(list, m)
		}
		return list, err
	})
}
