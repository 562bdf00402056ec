package imagestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/attempts"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// Opener opens a blob, and does not verify it. The error is fs.ErrNotExist if there is none.
type Opener func(context.Context, digest.Digest) (io.ReadCloser, error)

// Or returns an Opener that tries another one after an error.
func (open Opener) Or(second Opener) Opener {
	return func(ctx context.Context, d digest.Digest) (io.ReadCloser, error) {
		blob, firstErr := open(ctx, d)
		if firstErr == nil {
			return blob, nil
		}
		blob, err := second(ctx, d)
		if err != nil {
			return nil, attempts.Join(firstErr, err)
		}
		return blob, nil
	}
}

// Stored opens the blobs of this server, and does verify them. A damaged one counts as missing.
func Stored(p config.Paths) Opener { return newBlobs(p.ImageStore, func() {}).opener() }

// Blobs returns the manifests, configurations and layers of an image. It opens only the manifests.
func (open Opener) Blobs(ctx context.Context, image imported.Image) (all []ocispec.Descriptor, err error) {
	for _, m := range image.Manifests {
		children, err := open.children(ctx, m)
		if err != nil {
			return nil, err
		}
		all = append(append(all, m.Descriptor()), children...)
	}
	return all, nil
}

func (open Opener) children(ctx context.Context, m imported.Manifest) ([]ocispec.Descriptor, error) {
	if m.Platform == "" {
		return nil, nil
	}
	blob, err := open(ctx, m.Digest)
	if err != nil {
		return nil, err
	}
	defer blob.Close()
	text, err := io.ReadAll(io.LimitReader(blob, m.Size))
	if err != nil {
		return nil, fmt.Errorf("read manifest %s: %w", m.Digest, err)
	}
	if m.Digest.Algorithm().FromBytes(text) != m.Digest {
		return nil, fmt.Errorf("manifest %s is damaged: %w", m.Digest, fs.ErrNotExist)
	}
	var manifest ocispec.Manifest
	if err := json.Unmarshal(text, &manifest); err != nil {
		return nil, fmt.Errorf("decode manifest %s: %w", m.Digest, err)
	}
	return append(manifest.Layers, manifest.Config), nil
}

// Names returns the names of the imported images.
func Names(ctx context.Context, documents *state.Store) (names []string, err error) {
	c, err := state.Get[Catalog](ctx, documents, document)
	for _, image := range c.Images {
		names = append(names, image.Name)
	}
	return names, err
}

// retryBackupAfter is the pause after a blob of the backup has turned out to be damaged. Downloads can
// cost money.
const retryBackupAfter = time.Hour

// fetch stores a blob of another server, or else that of the backup.
func (s *Server) fetch(ctx context.Context, from *sources, d ocispec.Descriptor) error {
	// After a recovery, each request to a lost server would wait for its timeout.
	if from.backupFirst && s.copyBackup(ctx, d) == nil {
		return nil
	}
	err := from.copy(ctx, d, s.blobs, nil)
	if _, full := errors.AsType[*disk.FullError](err); err == nil || full || s.Backup == nil {
		return err
	}
	if backupErr := s.copyBackup(ctx, d); backupErr != nil {
		return fmt.Errorf("%w; backup: %w", err, backupErr)
	}
	from.backupFirst = true
	return nil
}

func (s *Server) copyBackup(ctx context.Context, d ocispec.Descriptor) error {
	if last, failed := s.damagedBackups.Get(d.Digest); failed {
		return last.(error)
	}
	blob, err := s.Backup(ctx, d.Digest)
	if err != nil {
		return err
	}
	defer blob.Close()
	err = s.blobs.write(ctx, d, blob)
	if errors.Is(err, ErrDamaged) {
		s.damagedBackups.Set(d.Digest, err, retryBackupAfter)
	}
	return err
}

// ErrDamaged is wrapped by the error for data of a backup that was received, and is wrong.
var ErrDamaged = errors.New("the copy is damaged")
