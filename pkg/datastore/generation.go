package datastore

import (
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/cluster/fencing"
	"github.com/kelp-project/kelp/pkg/cluster/membership"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Generation returns the generation of this server's data.
func Generation(cfg config.Config) (fencing.Generation, error) {
	paths := cfg.Paths()
	epoch, err := fencing.Current(paths)
	if err != nil {
		return fencing.Generation{}, err
	}
	known, _, err := membership.Read(paths)
	g := fencing.Generation{Epoch: epoch}
	switch hasEtcd := etcd.Exists(paths.Etcd); {
	// After a restore or a reset, other servers add themselves to etcd without a join request.
	case hasEtcd && (epoch.ID != "" || len(known.Servers) > 0 || Joined(cfg) || atomicfile.Exists(sharedMarker(paths))):
		g.Stage = fencing.Shared
	case hasEtcd:
		g.Stage = fencing.SingleMember
	case atomicfile.Exists(paths.SQLiteFile):
		g.Stage = fencing.SQLite
	}
	return g, err
}

// MarkShared records that another server joins this one's etcd, so that the stage stays when all
// others have left. It does nothing for other datastores.
func MarkShared(cfg config.Config) error {
	if !etcd.Exists(cfg.Paths().Etcd) {
		return nil
	}
	_, err := atomicfile.WriteIfChanged(sharedMarker(cfg.Paths()), []byte("Other servers have joined this etcd member.\n"), 0o600)
	return err
}

func sharedMarker(paths config.Paths) string { return filepath.Join(paths.Etcd, "shared") }
