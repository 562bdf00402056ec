package backup

import (
	"context"
	"strings"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// VolumeLocation returns where this server stores backups of volumes: in its bucket if it has one,
// otherwise in its snapshot directory.
func VolumeLocation(ctx context.Context, cfg config.Config, kube func() (kubernetes.Interface, error)) (volumes.Location, error) {
	if !cfg.S3.Enabled() {
		return volumes.DirectoryOf(cfg)
	}
	b, err := OpenBucket(ctx, cfg.S3, kube)
	if err != nil {
		return volumes.Location{}, err
	}
	return volumes.Location{Server: cfg.Node.Name, Path: strings.TrimSuffix(b.URL(""), "/")}, nil
}

// VolumeBucket returns the configured object store, for backups of volumes.
func VolumeBucket(ctx context.Context, cfg config.S3, kube func() (kubernetes.Interface, error)) (repository.Bucket, error) {
	b, err := OpenBucket(ctx, cfg, kube)
	if err != nil {
		return repository.Bucket{}, err
	}
	return repository.Bucket{Client: b.client, Endpoint: b.cfg.Endpoint, Region: b.cfg.Region}, nil
}

// Settings returns the current settings of snapshots.
func (s *Scheduler) Settings() config.Snapshots { return s.cfg().Snapshots }
