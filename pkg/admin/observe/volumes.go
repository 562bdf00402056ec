package observe

import (
	"context"
	"os/exec"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// Volumes are the local volumes of the cluster, with their sizes and backups.
type Volumes struct {
	List   []volumelist.Status
	Unused []copies.Copy // that can have writes which the volumes lack
	Err    string
	// StandbysJudged has the time at which the leader last judged the standby copy of each claim.
	StandbysJudged map[string]time.Time
	// Running is the progress of a backup. Only CollectSummary sets it.
	Running string
}

// listVolumes returns what the cluster state says about volumes. It asks no node.
func listVolumes(ctx context.Context, cfg config.Config) (v Volumes) {
	cluster, err := volumes.Open(cfg)
	if err != nil {
		return Volumes{Err: err.Error()}
	}
	defer cluster.Close()
	v.List, err = volumelist.For(cluster).List(ctx, cfg.Snapshots)
	if err == nil {
		v.StandbysJudged, err = standbysJudged(ctx, cluster, v.List)
	}
	if err != nil {
		return Volumes{Err: err.Error()}
	}
	if len(v.List) > 0 {
		v.Running, _ = volumelist.For(cluster).RunningBackup(ctx) // the verdicts hold without it
	}
	return v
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
		v.List, err = volumelist.For(cluster).List(ctx, cfg.Snapshots)
	}
	if err == nil {
		v.StandbysJudged, err = standbysJudged(ctx, cluster, v.List)
	}
	if err != nil {
		return Volumes{Err: err.Error()}
	}
	var searching sync.WaitGroup
	searching.Go(func() { v.Unused, _ = volumelist.For(cluster).UnusedCopies(ctx) }) // other checks report nodes and the API
	volumelist.For(cluster).Measure(ctx, v.List)
	searching.Wait()
	return v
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
