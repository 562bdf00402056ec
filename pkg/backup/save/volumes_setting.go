package save

import (
	"context"
	"fmt"
	"strings"

	"github.com/containerd/log"
	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
)

// VolumesByDefaultSince is the first format whose versions back up volumes by default, and contain restic.
const VolumesByDefaultSince = 8

// volumesKey is the prefix of the keys of PersistentVolumes.
const volumesKey = "/registry/persistentvolumes/"

// VolumesBySetting reports whether a snapshot includes the volumes if its command does not say so. An error says why it
// lacks them although the cluster's setting asks for them.
func VolumesBySetting(ctx context.Context, from Source) (bool, error) {
	settings, hasVolumes, err := readVolumesSetting(ctx, from)
	if err != nil { // saving the snapshot reports it
		return from.Snapshots.Volumes, nil
	}
	cfg, _ := config.Default().WithClusterSettings(settings, nil) // other settings can be those of a newer version
	if !cfg.Snapshots.Volumes || !hasVolumes {
		return false, nil
	}
	kube, err := from.kube()
	if err != nil {
		return false, err
	}
	err = checkDefaultHasBegun(ctx, settings, kube)
	return err == nil, err
}

// readVolumesSetting returns the settings with which the cluster runs, and whether it has PersistentVolumes.
func readVolumesSetting(ctx context.Context, from Source) (settings map[string][]string, hasVolumes bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	ds := from.Datastore.Live()
	client, err := ds.Client()
	if err != nil {
		return nil, false, err
	}
	defer client.Close()
	source := ds.Source(client)
	found, err := source.Get(ctx, volumesKey, clientv3.WithPrefix(), clientv3.WithLimit(1))
	if err != nil {
		return nil, false, err
	}
	settings, err = clusterSettings(ctx, source, from.settings)
	return settings, len(found.Kvs) > 0, err
}

// checkDefaultHasBegun returns an error if nobody has asked for backups of volumes, and a node still runs a version
// that may lack restic. A node that is down does not count, because it may never be upgraded.
func checkDefaultHasBegun(ctx context.Context, settings map[string][]string, kube kubernetes.Interface) error {
	cfg, _ := config.Default().WithClusterSettings(settings, nil) // as above
	if cfg.Explicit().Volumes {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	nodes, err := kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return nil // the backup reports that the API is down
	}
	var older []string
	for i := range nodes.Items {
		n := &nodes.Items[i]
		if format := restartreport.FormatOf(n); format > 0 && format < VolumesByDefaultSince && nodefacts.Ready(n) {
			older = append(older, n.Name)
		}
	}
	if len(older) == 0 {
		return nil
	}
	return fmt.Errorf("they are backed up by default once these nodes are upgraded: %s", strings.Join(older, ", "))
}

// scheduledVolumes reports whether a scheduled snapshot includes the volumes.
func scheduledVolumes(ctx context.Context, from Source, kube kubernetes.Interface) bool {
	if !from.Snapshots.Volumes {
		return false
	}
	err := checkDefaultHasBegun(ctx, from.settings, kube)
	if err != nil {
		log.G(ctx).WithError(err).Warn("left volumes out of scheduled snapshot")
	}
	return err == nil
}
