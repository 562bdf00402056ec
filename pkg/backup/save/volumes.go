package save

import (
	"context"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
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
	var set volumes.Set
	name := store.ObjectName(r.fileName(from))
	to, err := from.VolumeLocation(limited, from.kube)
	if err == nil {
		request := volumes.BackupRequest{Name: name, To: to, Scheduled: r.Reason == store.Scheduled}
		set, err = volumes.NewClient(documents).Backup(limited, request, r.Progress)
	}
	if err != nil && limited.Err() != nil {
		set, err = volumesSoFar(ctx, documents, from.kubeconfig(), name, r.volumesTimeout.Round(time.Second))
	}
	if err != nil {
		return nil, []string{"all volumes: " + err.Error()}
	}
	for _, l := range set.Lacking {
		missing = append(missing, fmt.Sprintf("the volume of %s on node %s: %s", l.Claim, l.Node, l.Reason))
	}
	for _, l := range set.NotConsistent {
		missing = append(missing, fmt.Sprintf("a consistent backup of %s on node %s: %s", l.Claim, l.Node, l.Reason))
	}
	return &snapshotfile.Volumes{Name: set.Name, Count: set.Volumes, Lacking: len(set.Lacking), NotConsistent: len(set.NotConsistent), Bytes: set.Bytes}, missing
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
