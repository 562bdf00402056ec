package backup

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// kubeOf returns the kube argument of OpenBucket for a running server.
func kubeOf(cfg config.Config) func() (kubernetes.Interface, error) {
	return func() (kubernetes.Interface, error) { return kubeclient.New(pki.KubeconfigOf(cfg.Paths(), pki.Kelp)) }
}

// saveVolumes backs up all volumes for a snapshot. That comes before the datastore is read, which then
// has the keys and the records of the backups. No failure prevents the snapshot: it lists what is missing.
func saveVolumes(ctx context.Context, cfg config.Config, r Request) (_ *snapshotfile.Volumes, missing []string) {
	if r.local {
		return nil, []string{"all volumes: " + errNoQuorum.Error()}
	}
	limited := ctx
	if r.volumesTimeout > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, r.volumesTimeout)
		defer cancel()
	}
	documents := state.Open(cfg)
	defer documents.Close()
	var set volumes.Set
	name := objectName(r.fileName(cfg))
	to, err := VolumeLocation(limited, cfg, kubeOf(cfg))
	if err == nil {
		set, err = volumes.NewClient(documents).Backup(limited, volumes.BackupRequest{Name: name, To: to}, r.Progress)
	}
	if err != nil && limited.Err() != nil {
		set, err = volumesSoFar(ctx, cfg, name, r.volumesTimeout.Round(time.Second))
	}
	if err != nil {
		return nil, []string{"all volumes: " + err.Error()}
	}
	for _, l := range set.Lacking {
		missing = append(missing, fmt.Sprintf("the volume of %s on node %s: %s", l.Claim, l.Node, l.Reason))
	}
	return &snapshotfile.Volumes{Name: set.Name, Count: set.Volumes, Lacking: len(set.Lacking), Bytes: set.Bytes}, missing
}

// volumesSoFar returns the volumes that a snapshot has although it could not wait for all.
func volumesSoFar(ctx context.Context, cfg config.Config, name string, waited time.Duration) (volumes.Set, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cluster, err := volumes.Open(cfg)
	if err != nil {
		return volumes.Set{}, err
	}
	defer cluster.Close()
	set, err := cluster.SoFar(ctx, name, fmt.Sprintf("it had no backup after %s", waited))
	if err != nil || set.Volumes == 0 {
		return volumes.Set{}, fmt.Errorf("their backup is still running after %s", waited)
	}
	return set, nil
}

// requestVolumes makes the first start in a restore generation restore the volumes that are missing.
func (m *setup) requestVolumes(next fencing.Epoch) error {
	dir, err := filepath.Abs(filepath.Dir(m.snapshot.File))
	if err != nil {
		return fmt.Errorf("find directory of the snapshot: %w", err)
	}
	r := volumes.Recovery{Epoch: next.ID, From: volumes.Location{Server: m.cfg.Node.Name, Path: dir}, Lost: lostNames(m.lost), RollBack: m.opts.RollBackVolumes}
	if u, remote, _ := parseURL(m.opts.Source); remote {
		r.From.Path = strings.TrimSuffix(s3Scheme+u.bucket+"/"+u.folder, "/")
	}
	if v := m.snapshot.Volumes; v != nil {
		r.Snapshot = v.Name
	}
	return volumes.RequestRecovery(m.cfg.Paths(), r)
}
