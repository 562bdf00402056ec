package layers

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/leases"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/core/snapshots"
	"github.com/containerd/errdefs"
)

const (
	// summaryLabel has the result of summarize for a layer that was intact and on the disk.
	summaryLabel = "io.kelp.intact"
	// dirLabel is where the snapshotter overlayfs reports a directory, unless a drop-in disables that.
	dirLabel = "containerd.io/snapshot/overlay.upperdir"

	// leaseID names the lease of temporary snapshots. It is always the same, so that the next one
	// releases what an interrupted repair has left.
	leaseID    = "kelp-layers"
	leaseLimit = 24 * time.Hour
)

// store has the layers of a running containerd. Contexts must contain the namespace.
type store struct {
	client      *client.Client
	snapshotter string
	snapshots   snapshots.Snapshotter
}

func newStore(c *client.Client, snapshotter string) store {
	return store{client: c, snapshotter: snapshotter, snapshots: c.SnapshotService(snapshotter)}
}

// copiesParents reports whether the directory of a layer also has the files of those below it.
func (s store) copiesParents() bool { return s.snapshotter == "native" }

// find returns the layer with a chain ID. Its directory may be missing.
func (s store) find(ctx context.Context, name string) (layer, error) {
	info, err := s.snapshots.Stat(ctx, name)
	if err != nil {
		return layer{}, err
	}
	l := layer{Info: info, dir: info.Labels[dirLabel]}
	if l.dir != "" {
		return l, nil
	}
	err = s.withSnapshot(ctx, s.snapshots.View, name, func(mounts []mount.Mount) (err error) {
		l.dir, err = topDir(mounts)
		return err
	})
	return l, err
}

// label records that a layer is intact.
func (s store) label(ctx context.Context, l layer) error {
	summary, err := summarize(l.dir)
	if err != nil {
		return err
	}
	info := snapshots.Info{Name: l.Name, Labels: map[string]string{summaryLabel: summary}}
	_, err = s.snapshots.Update(ctx, info, "labels."+summaryLabel)
	return err
}

// withCopy unpacks a layer again, and calls do with the directory of that copy.
func (s store) withCopy(ctx context.Context, l layer, source blob, do func(dir string) error) error {
	return s.withSnapshot(ctx, s.snapshots.Prepare, l.Parent, func(mounts []mount.Mount) error {
		dir, err := topDir(mounts)
		if err != nil {
			return err
		}
		applied, err := s.client.DiffService().Apply(ctx, source.Descriptor, mounts)
		if err != nil {
			return err
		}
		if applied.Digest != source.diffID {
			return fmt.Errorf("blob %s is damaged, too", source.Digest)
		}
		return do(dir)
	})
}

type createFunc func(ctx context.Context, key, parent string, opts ...snapshots.Opt) ([]mount.Mount, error)

// withSnapshot calls do with a temporary snapshot.
func (s store) withSnapshot(ctx context.Context, create createFunc, parent string, do func([]mount.Mount) error) error {
	if err := s.client.LeasesService().Delete(ctx, leases.Lease{ID: leaseID}); err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("delete old lease: %w", err)
	}
	ctx, release, err := s.client.WithLease(ctx, leases.WithID(leaseID), leases.WithExpiration(leaseLimit))
	if err != nil {
		return fmt.Errorf("create lease: %w", err)
	}
	key := leaseID + "-" + rand.Text()
	mounts, err := create(ctx, key, parent)
	cleanup := context.WithoutCancel(ctx)
	if err != nil {
		return errors.Join(err, release(cleanup))
	}
	return errors.Join(do(mounts), s.snapshots.Remove(cleanup, key), release(cleanup))
}

// topDir returns the directory of the topmost layer in the mounts of a snapshot.
func topDir(mounts []mount.Mount) (string, error) {
	if len(mounts) != 1 {
		return "", fmt.Errorf("snapshot has %d mounts, want 1", len(mounts))
	}
	if mounts[0].Type == "bind" {
		return mounts[0].Source, nil
	}
	for _, prefix := range []string{"upperdir=", "lowerdir="} {
		for _, option := range mounts[0].Options {
			if dirs, ok := strings.CutPrefix(option, prefix); ok {
				top, _, _ := strings.Cut(dirs, ":")
				return top, nil
			}
		}
	}
	return "", fmt.Errorf("mount of type %s names no directory", mounts[0].Type)
}
