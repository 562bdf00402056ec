package observe

import (
	"context"
	"os/exec"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// Volumes are the local volumes of the cluster, with their sizes and backups.
type Volumes struct {
	List   []volumelist.Status
	Unused []copies.Copy // that can have writes which the volumes lack
	// Changes are the recent restores, imports and moves.
	Changes []volumes.DataChange
	Err     string
	// StandbysJudged has the time at which the leader last judged the standby copy of each claim.
	StandbysJudged map[string]time.Time
	// Running is the progress of a backup. Only the status reads it.
	Running string
}

// observeVolumes reads what the cluster state says about volumes. Only commands also ask the nodes.
func observeVolumes(ctx context.Context, cfg config.Config, scope Scope) (v Volumes) {
	cluster, err := volumes.Open(cfg)
	if err != nil {
		return Volumes{Err: err.Error()}
	}
	defer cluster.Close()
	lister := volumelist.For(cluster)
	v.List, err = lister.List(ctx, cfg.Snapshots)
	if err == nil {
		v.StandbysJudged, err = standbysJudged(ctx, cluster, v.List)
	}
	if err == nil {
		v.Changes, err = volumes.DataChanges(ctx, cluster.Documents)
	}
	switch {
	case err != nil:
		return Volumes{Err: err.Error()}
	case len(v.List) == 0:
	case scope == ForDoctor:
		ctx, cancel := context.WithTimeout(ctx, 2*dialTimeout)
		defer cancel()
		var searching sync.WaitGroup
		searching.Go(func() { v.Unused, _ = lister.UnusedCopies(ctx) }) // other checks report nodes and the API
		lister.Measure(ctx, v.List)
		searching.Wait()
	case scope == ForStatus:
		v.Running, _ = lister.RunningBackup(ctx) // the verdicts hold without it
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), MachinesTimeout)
		defer cancel()
		if slices.ContainsFunc(v.List, func(s volumelist.Status) bool { return s.Standby != nil }) {
			lister.MeasureLags(ctx, v.List)
		}
	}
	return v
}

// observeSheet reports whether the cluster has a bucket or directory, but no recovery sheet with the current token is
// known. A drill and a cluster with an external datastore cannot make one.
func observeSheet(ctx context.Context, cfg config.Config) (lacksSheet bool) {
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

func lacksISCSI() bool {
	return !slices.ContainsFunc([]string{"iscsiadm", "/usr/sbin/iscsiadm", "/sbin/iscsiadm"}, func(name string) bool {
		_, err := exec.LookPath(name)
		return err == nil
	})
}

func standbysJudged(ctx context.Context, cluster *volumes.Cluster, list []volumelist.Status) (map[string]time.Time, error) {
	if !slices.ContainsFunc(list, func(s volumelist.Status) bool { return s.Standby != nil }) {
		return nil, nil
	}
	verdicts, err := cluster.Standbys.Verdicts(ctx)
	times := map[string]time.Time{}
	for claim, v := range verdicts {
		times[claim] = v.Checked
	}
	return times, err
}
