package save

import (
	"context"
	"io"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/version"
)

// Foreign writes a snapshot of data that another program has saved from this cluster's etcd. It has no
// files and no volumes.
func Foreign(ctx context.Context, to io.Writer, from Source, data records.Source, saved time.Time) error {
	seal, caHash, err := backup.NewSeal(from.Paths)
	if err != nil {
		return err
	}
	m := snapshotfile.Metadata{
		CAHash: caHash, Kelp: version.Version, Kubernetes: version.KubernetesVersion, Datastore: "etcd", Node: from.Node,
		Reason: store.OnDemand, Created: saved.UTC().Truncate(time.Second),
	}
	if m.Cluster, err = clusterID(ctx, data); err != nil {
		return err
	}
	if m.Settings, err = clusterSettings(ctx, data, from.settings); err != nil {
		return err
	}
	_, err = snapshotfile.Write(ctx, to, data, snapshotfile.Options{Metadata: m, Seal: seal, Compress: true})
	return err
}
