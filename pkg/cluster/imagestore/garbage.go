package imagestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/containerd/log"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const (
	// recordFile is the file in the store with its record.
	recordFile = "record.json"
	// keepAfterRestore is how long blobs are kept whose names a restore has removed. The user may have
	// restored the wrong snapshot, and snapshots contain no blobs.
	keepAfterRestore = 7 * 24 * time.Hour
)

// record is what a server remembers to tell a restore from a deletion.
type record struct {
	Changes int64           `json:"changes"` // of the last catalog
	Kept    []digest.Digest `json:"kept,omitempty"`
	Until   time.Time       `json:"until,omitzero"`
}

// next returns the record for a catalog with this many changes, and which of the unused blobs to delete.
func (r record) next(changes int64, unused []digest.Digest, now time.Time) (next record, garbage []digest.Digest) {
	if changes < r.Changes {
		r.Kept, r.Until = unused, now.Add(keepAfterRestore).UTC()
	}
	next.Changes = changes
	for _, d := range unused {
		if now.Before(r.Until) && slices.Contains(r.Kept, d) {
			next.Kept, next.Until = append(next.Kept, d), r.Until
		} else {
			garbage = append(garbage, d)
		}
	}
	return next, garbage
}

// collectGarbage deletes the blobs that no image uses. It returns when to call it again, or 0.
func (s *Server) collectGarbage(ctx context.Context) (time.Duration, error) {
	if !s.importing.TryLock() {
		return 0, nil // the end of the import is a change
	}
	defer s.importing.Unlock()
	c, err := s.catalog(ctx) // with the lock, so that it has the names of all finished imports
	if err != nil || !atomicfile.Exists(s.blobs.dir) {
		return 0, err
	}
	unused, certain, err := s.blobs.unused(ctx, c)
	if err != nil {
		return 0, fmt.Errorf("find unused blobs: %w", err)
	}
	var last record
	file := filepath.Join(s.blobs.dir, recordFile)
	if _, err := atomicfile.ReadJSON(file, &last); err != nil {
		last = record{Changes: c.Changes + 1} // it may have shown a restore
	}
	next, garbage := last.next(c.Changes, unused, s.now())
	if !certain {
		garbage = nil // the user may be copying the blobs back, and the layers can come first
	}
	if next.Until.After(last.Until) {
		log.G(ctx).WithField("count", len(next.Kept)).WithField("duration", keepAfterRestore).Info("keeping blobs of images that the restored cluster does not have")
	}
	for _, d := range garbage {
		if err := atomicfile.Remove(blobFile(s.blobs.dir, d)); err != nil {
			return 0, fmt.Errorf("delete unused blob: %w", err)
		}
	}
	if !reflect.DeepEqual(next, last) {
		err = atomicfile.WriteJSON(file, next)
	}
	return max(0, next.Until.Sub(s.now())), err
}

// unused returns the blobs that no image of a catalog is known to use. The result is not certain while a
// manifest is missing, because any of them may be among its layers.
func (b *blobs) unused(ctx context.Context, c Catalog) (unused []digest.Digest, certain bool, err error) {
	certain = true
	used := map[digest.Digest]bool{}
	for _, image := range c.Images {
		err := b.walk(ctx, image, func(d ocispec.Descriptor) error {
			used[d.Digest] = true
			return nil
		})
		if errors.Is(err, fs.ErrNotExist) {
			certain = false
		} else if err != nil {
			return nil, false, err
		}
	}
	files, err := os.ReadDir(filepath.Join(b.dir, ocispec.ImageBlobsDir, digest.SHA256.String()))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, false, err
	}
	for _, f := range files {
		if d := digest.NewDigestFromEncoded(digest.SHA256, f.Name()); d.Validate() == nil && !used[d] {
			unused = append(unused, d)
		}
	}
	return unused, certain, nil
}
