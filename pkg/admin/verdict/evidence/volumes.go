package evidence

import (
	"context"
	"os/exec"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// Volumes are the local volumes of the cluster, with their sizes and backups.
type Volumes struct {
	List   []volumes.Status
	Restic map[string]string // why a node cannot run restic
	Unused []copies.Copy     // that can have writes which the volumes lack
	Err    string
}

func observeVolumes(ctx context.Context, cfg config.Config, all []corev1.PersistentVolume) (v Volumes) {
	if len(all) == 0 {
		return v
	}
	ctx, cancel := context.WithTimeout(ctx, 2*dialTimeout)
	defer cancel()
	cluster, err := volumes.Open(cfg)
	if err == nil {
		defer cluster.Close()
		v.List, err = cluster.List(ctx, cfg.Snapshots)
	}
	if err != nil {
		return Volumes{Err: err.Error()}
	}
	var searching sync.WaitGroup
	searching.Go(func() { v.Unused, _ = cluster.UnusedCopies(ctx) }) // other checks report nodes and the API
	v.Restic = cluster.Measure(ctx, v.List)
	searching.Wait()
	return v
}

func lacksISCSI() bool {
	return !slices.ContainsFunc([]string{"iscsiadm", "/usr/sbin/iscsiadm", "/sbin/iscsiadm"}, func(name string) bool {
		_, err := exec.LookPath(name)
		return err == nil
	})
}
