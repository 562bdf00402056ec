package imagestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/containerd/log"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// Run copies the images that this server lacks and deletes unused blobs, until ctx ends. It watches
// nothing before the first import.
func (s *Server) Run(ctx context.Context) error {
	for _, interrupted := range []string{stagingDir, ingestDir} {
		if err := os.RemoveAll(filepath.Join(s.blobs.dir, interrupted)); err != nil {
			return fmt.Errorf("delete files of interrupted imports: %w", err)
		}
	}
	s.started.Set(struct{}{})
	if atomicfile.Exists(s.blobs.dir) {
		s.used.Set(struct{}{})
	}
	_ = poll.Forever(ctx, func(ctx context.Context) error { // fails only when ctx ends
		_, err := s.catalog(ctx)
		return err
	})
	if _, err := s.used.Get(ctx); err != nil {
		return nil
	}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { s.keepInSync(ctx) })
	return state.Follow(ctx, s.documents, document, func(context.Context) (bool, error) {
		s.changed.Send()
		return true, nil
	})
}

// Message returns why this server lacks an image, or "".
func (s *Server) Message() string {
	message, _, _ := s.message.Peek()
	return message
}

func (s *Server) keepInSync(ctx context.Context) {
	loop := poll.Loop{Changed: s.changed, Backoff: poll.Backoff{Min: time.Second, Max: time.Minute}, Warning: "failed to synchronize imported images"}
	_ = loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) { // no error is permanent
		// Deleting comes second, because it needs the manifests. A full disk is retried afterwards.
		copyErr := s.copyMissing(ctx)
		next, err := s.collectGarbage(ctx)
		err = cmp.Or(copyErr, err)
		if err != nil && ctx.Err() == nil {
			s.message.Set(err.Error())
			return 0, err
		}
		s.message.Set("")
		return next, nil
	})
}

// copyMissing copies blobs from other servers or the backup. It continues after an error, and returns the first.
func (s *Server) copyMissing(ctx context.Context) (first error) {
	c, err := s.catalog(ctx)
	if err != nil {
		return err
	}
	from, err := s.sources("")
	if err != nil {
		return err
	}
	for _, image := range c.Images {
		s.copyManifests(ctx, from, image)
		copied := false
		err := s.blobs.walk(ctx, image, func(d ocispec.Descriptor) error {
			if s.blobs.has(d) {
				return nil
			}
			copied = true
			return s.fetch(ctx, from, d)
		})
		if err != nil {
			first = cmp.Or(first, fmt.Errorf("image %s: %w", image.Name, err))
		} else if copied {
			log.G(ctx).WithField("name", image.Name).Info("copied imported image")
		}
	}
	return first
}

// copyManifests copies the manifests of an image before a layer can fail, because no blob is deleted while
// one is missing. The copy of the whole image repeats and reports what fails here.
func (s *Server) copyManifests(ctx context.Context, from *sources, image imported.Image) {
	for _, m := range image.Manifests {
		if !s.blobs.has(m.Descriptor()) {
			_ = s.fetch(ctx, from, m.Descriptor())
		}
	}
}

// missing is the response to missingPath.
type missing struct {
	Names  []string `json:"names"` // of the images that the server lacks blobs of
	Reason string   `json:"reason,omitempty"`
}

func (s *Server) serveMissing(w http.ResponseWriter, r *http.Request) error {
	c, err := s.catalog(r.Context())
	if err != nil {
		return err
	}
	result := missing{Reason: s.Message()}
	for _, image := range c.Images {
		err := s.blobs.walk(r.Context(), image, func(d ocispec.Descriptor) error {
			if !s.blobs.has(d) {
				return fs.ErrNotExist
			}
			return nil
		})
		if errors.Is(err, fs.ErrNotExist) {
			result.Names = append(result.Names, image.Name)
			s.changed.Send()
		} else if err != nil {
			return err
		}
	}
	send(w, result)
	return nil
}
