package server

import (
	"context"
	"net/http"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/rejoin"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// restoreFirst restores the snapshot of --restore before the checks of a start, where these cannot come
// first. They reject the data of a newer release, from which a restore is the way back. On a machine
// without data, they need the settings in the snapshot. It returns the configuration to start with.
func (r *Recovery) restoreFirst(ctx context.Context, cfg config.Config, source *reload.Source) (_ config.Config, err error) {
	r.options = &restore.Options{Source: r.Restore, ConfigFile: source.File, Origins: source.Origins}
	hadData := datastore.HasData(cfg)
	checksPass := hadData && datadir.CheckNotNewer(cfg.Paths()) == nil
	if checksPass || !r.Restores(cfg) {
		return cfg, nil
	}
	if err := whileStopped(ctx, cfg, func() (err error) {
		_, r.finished, err = r.begin(ctx, cfg, rejoin.NewPeers(cfg))
		return err
	}); err != nil {
		return cfg, err
	}
	if !hadData {
		cfg, source.Origins, err = source.Load(nil)
	}
	return cfg, err
}

// KeepsCluster reports whether this server has the keys of a cluster with a local datastore. It then restores only the
// snapshots of that cluster, so its last valid configuration and its last working inputs stay useful.
func KeepsCluster(cfg config.Config) bool {
	hasKeys, _ := bundle.Installed(cfg.Paths()) // the restore reports the error
	return hasKeys && !atomicfile.Exists(cfg.Paths().ExternalFile)
}

// restoreComponents lists the steps that a restore has left to this start, if any.
func restoreComponents(s *subsystems) []supervisor.Component {
	if !restore.HasLostMachines(s.config.Paths()) {
		return nil
	}
	evict := func(ctx context.Context, name string) error {
		_, err := machines.Evict(ctx, s.config, name)
		return err
	}
	return []supervisor.Component{{
		Name: names.SnapshotRestore, After: []string{names.APIServer, names.MachineRegistry}, Once: true,
		Run: func(ctx context.Context) error {
			return restore.RemoveLostMachines(ctx, s.config.Paths(), s.documents, evict)
		},
	}}
}

// ordersEndpoint saves the snapshots that other servers ask for.
func ordersEndpoint(s *subsystems) endpoint {
	return endpoint{save.OrdersPath, onlyServers(http.HandlerFunc(s.snapshots.ServeOrders)), []string{http.MethodPost, http.MethodDelete}}
}

// filesEndpoint serves this server's files to the one that saves a snapshot.
func filesEndpoint(s *subsystems) endpoint {
	return endpoint{save.FilesPath, onlyServers(http.HandlerFunc(s.snapshots.ServeFiles)), []string{http.MethodGet}}
}
