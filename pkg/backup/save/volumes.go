package save

import (
	"context"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// saveVolumes backs up all volumes for a snapshot. That comes before the datastore is read, which then
// has the keys and the records of the backups. No failure prevents the snapshot: it lists what is missing.
func saveVolumes(ctx context.Context, from Source, r Request) (_ *snapshotfile.Volumes, missing []string) {
	if r.local {
		return nil, []string{"all volumes: " + errNoQuorum.Error()}
	}
	limited := ctx
	if r.volumesTimeout > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, r.volumesTimeout)
		defer cancel()
	}
	documents := from.Datastore.State()
	defer documents.Close()
	name := store.ObjectName(r.fileName(from))
	request := volumes.BackupRequest{Name: name, Scheduled: r.Reason == store.Scheduled, Original: r.original}
	set, err := backUp(limited, from, documents, request, r.Progress)
	if err != nil && limited.Err() != nil {
		set, err = volumesSoFar(ctx, documents, from.kubeconfig(), name, r.volumesTimeout.Round(time.Second))
	}
	if err != nil {
		return nil, []string{"all volumes: " + err.Error()}
	}
	saved := &snapshotfile.Volumes{Name: set.Name, Count: set.Volumes, NotConsistent: len(set.NotConsistent), Bytes: set.Bytes}
	for _, l := range set.Lacking {
		missing = append(missing, fmt.Sprintf("the volume of %s on node %s: %s", l.Claim, l.Node, l.Reason))
		if l.NoRoom {
			saved.NoRoom++
		} else {
			saved.Lacking++
		}
	}
	for _, l := range set.NotConsistent {
		missing = append(missing, fmt.Sprintf("a consistent backup of %s on node %s: %s", l.Claim, l.Node, l.Reason))
		saved.Unfrozen = saved.Unfrozen || l.NoPod
	}
	return saved, missing
}

// backUp backs up the volumes that fit. In a cluster without volumes, it stores nothing that would need upkeep.
func backUp(ctx context.Context, from Source, documents *state.Store, r volumes.BackupRequest, show progress.Func) (volumes.Set, error) {
	cluster, err := volumes.Connect(documents, from.kubeconfig())
	if err != nil {
		return volumes.Set{}, err
	}
	claims, err := cluster.WantedClaims(ctx)
	if err != nil || len(claims) == 0 {
		return volumes.Set{Name: r.Name}, err
	}
	if r.To, err = from.VolumeLocation(ctx, from.kube); err != nil {
		return volumes.Set{}, err
	}
	if err := Fit(ctx, from.Owner, cluster.Client, &r, claims, show); err != nil {
		return volumes.Set{}, err
	}
	return cluster.Backup(ctx, r, show)
}

// volumesSoFar returns the volumes that a snapshot has although it could not wait for all.
func volumesSoFar(ctx context.Context, documents *state.Store, kubeconfig, name string, waited time.Duration) (volumes.Set, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cluster, err := volumes.Connect(documents, kubeconfig)
	if err != nil {
		return volumes.Set{}, err
	}
	set, err := cluster.SoFar(ctx, name, fmt.Sprintf("it had no backup after %s", waited))
	if err != nil || set.Volumes == 0 {
		return volumes.Set{}, fmt.Errorf("their backup is still running after %s", waited)
	}
	return set, nil
}
