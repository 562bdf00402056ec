package observe

import (
	"context"
	"slices"

	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// MeasureStandbys asks the nodes with standby copies whether those are complete. A copy whose node does not
// respond counts as incomplete.
func (e Evidence) MeasureStandbys(ctx context.Context) {
	if !slices.ContainsFunc(e.Volumes.List, func(s volumelist.Status) bool { return s.Standby != nil }) {
		return
	}
	cluster, err := volumes.Open(e.Config)
	if err != nil {
		return // the list of volumes has this error, too
	}
	defer cluster.Close()
	ctx, cancel := context.WithTimeout(ctx, MachinesTimeout)
	defer cancel()
	volumelist.For(cluster).MeasureLags(ctx, e.Volumes.List)
}

// ObserveSheet reports whether the cluster has a bucket or directory, but no recovery sheet with the current token is
// known. A drill and a cluster with an external datastore cannot make one.
func ObserveSheet(ctx context.Context, cfg config.Config) (lacksSheet bool) {
	hasPlace := cfg.S3.Enabled() || cfg.Snapshots.SharedDir != ""
	if !hasPlace || datastore.Kind(cfg) == config.DatastoreExternal {
		return false
	}
	if current, _ := drill.Current(cfg.Paths()); current != nil { // another check reports an error
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, MachinesTimeout)
	defer cancel()
	documents := state.Open(cfg)
	defer documents.Close()
	exists, err := store.HasFullSheet(ctx, cfg, documents)
	return err == nil && !exists // a datastore that does not respond has its own verdict
}
