package server

import (
	"context"
	"net/http"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/leader"
	volumenode "github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/standby/replica"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// volumeBackups are the parts of a server that back up, restore and move volumes.
type volumeBackups struct {
	stores   *repository.Stores
	catalogs *catalog.Catalogs
	worker   *volumenode.Worker
	trash    *volumenode.Sweeper
	endpoint *repository.Endpoint
	known    *retention.Memory
}

func newVolumeBackups(s *subsystems) volumeBackups {
	stores := repository.NewStores(func(ctx context.Context) (repository.Bucket, error) {
		return store.VolumeBucket(ctx, s.backupConfig().S3, s.connect)
	})
	catalogs := catalog.New(s.config.Paths(), s.documents, stores)
	stores.SyncCatalog, stores.Spool = catalogs.Sync, s.config.DataDir
	trash := volumenode.NewSweeper(s.config)
	trash.BackupsGiveWay = s.snapshots.GiveWay
	return volumeBackups{
		stores: stores, catalogs: catalogs, worker: volumenode.NewWorker(volumenode.MachineOf(s.config), stores), trash: trash,
		endpoint: &repository.Endpoint{Documents: s.documents, Stores: stores, Identify: s.join.NodeFromCertificate},
		known:    new(retention.Memory),
	}
}

// connectVolumes returns the volumes of the cluster with the current settings.
func (s *subsystems) connectVolumes() (*volumes.Cluster, error) {
	cluster, err := volumes.Connect(s.documents, s.kubeconfig)
	if err != nil {
		return nil, err
	}
	cluster.KeepDeleted = s.volumes.trash.Keep
	return cluster, nil
}

// admitClaim returns an error while the provisioner must not give a claim an empty volume.
func (s *subsystems) admitClaim(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	cluster, err := s.connectVolumes()
	if err != nil {
		return err
	}
	return retention.For(cluster).Admit(ctx, claim, s.volumes.known)
}

// jobs returns the endpoint at which the leader reaches the workers of all machines.
func (v volumeBackups) jobs(p *nodeProxy) endpoint {
	return endpoint{volumenode.ServerPath, p.forServers(volumenode.ServerPath, volumenode.Path, v.worker), []string{http.MethodGet, http.MethodPut, http.MethodDelete}}
}

// standbyEndpoint returns the endpoint at which nodes reach the standbys of their volumes.
func standbyEndpoint(s *subsystems) replica.Endpoint {
	return replica.Endpoint{Store: s.volumes.worker.Replicas, Records: standby.Store{Documents: s.documents}, Identify: s.join.NodeFromCertificate}
}

// expiryEndpoint returns the pattern and the handler with which nodes ask before they empty their trash.
func expiryEndpoint(s *subsystems) (string, http.Handler) {
	return "POST " + volumedir.ExpiryPath, retention.ExpiryEndpoint{Connect: s.connectVolumes, Identify: s.join.NodeFromCertificate, Paths: s.config.Paths()}
}

func volumeJobs(s *subsystems) []supervisor.Component {
	return []supervisor.Component{
		{Name: names.VolumeJobs, Run: s.volumes.worker.Run}, // does not wait for the API, because it may have to thaw pods
		{
			// It starts at once, because it may have to freeze pods. It stops first, to give up its leases.
			Name: names.VolumeStandby, Wants: []string{names.APIListener, names.MachineRegistry}, WantsLimit: time.Nanosecond,
			Run: s.volumes.worker.Sources.Run,
		},
		{Name: names.VolumeTrash, Run: s.volumes.trash.Run},
		// It is not Once, because the server is ready also while a claim waits for its backup.
		{Name: names.VolumeRecovery, Waits: s.waitForServing(), Run: func(ctx context.Context) error {
			err := leader.Recover(ctx, s.config, s.documents, leader.Storage{
				Stores: s.volumes.stores, Catalogs: s.volumes.catalogs,
				Destination: func(ctx context.Context) (volumes.Location, error) {
					return store.OwnerOf(s.backupConfig()).VolumeLocation(ctx, s.connect)
				},
			})
			if err == nil {
				<-ctx.Done()
			}
			return err
		}},
	}
}

func volumeOperations(s *subsystems) []supervisor.Component {
	return []supervisor.Component{{
		Name: names.VolumeOperations, After: []string{names.APIServer},
		Run: func(ctx context.Context) error {
			return leader.Run(ctx, s.writingConfig(), leader.Options{
				Documents: s.documents, Nodes: s.nodes, Settings: s.snapshots.Settings, Failover: volumeFailover(s),
				KeepDeleted: s.volumes.trash.Keep, Known: s.volumes.known,
				Directory: func() (volumes.Location, error) { return store.OwnerOf(s.writingConfig()).Location() },
			})
		},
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
		found, err := volumelist.For(cluster).ListIfUsed(ctx, s.snapshots.Settings())
		for _, v := range found {
			m := metrics.Volume{Overdue: v.Unprotected != "", NotConsistent: v.FreezeFailed(), Omitted: v.Omitted != "" && !v.Excluded, Used: v.Used, Requested: v.Requested}
			if m.Namespace, m.Claim, _ = strings.Cut(v.Claim, "/"); v.Last != nil {
				m.BackedUp = v.Last.Time
			}
			list = append(list, m)
		}
		return list, err
	})
}
