package backup

import (
	"context"
	"path/filepath"
	"strings"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// VolumeLocation returns where this server stores backups of volumes: in its bucket if it has one,
// otherwise in its snapshot directory.
func (owner Owner) VolumeLocation(ctx context.Context, kube func() (kubernetes.Interface, error)) (volumes.Location, error) {
	if !owner.S3.Enabled() {
		dir, err := filepath.Abs(string(owner.Dir))
		return volumes.Location{Server: owner.Node, Path: dir}, err
	}
	b, err := OpenBucket(ctx, owner.S3, kube)
	if err != nil {
		return volumes.Location{}, err
	}
	return volumes.Location{Server: owner.Node, Path: strings.TrimSuffix(b.URL(""), "/")}, nil
}

// VolumeBucket returns the configured object store, for backups of volumes.
func VolumeBucket(ctx context.Context, cfg config.S3, kube func() (kubernetes.Interface, error)) (volumes.Bucket, error) {
	b, err := OpenBucket(ctx, cfg, kube)
	if err != nil {
		return volumes.Bucket{}, err
	}
	return volumes.Bucket{Client: b.client, Endpoint: b.cfg.Endpoint, Region: b.cfg.Region}, nil
}
