package imagestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/containerd/log"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// lookupTimeout limits the request for the catalog before a container starts.
	lookupTimeout = 3 * time.Second
	// outageGrace is how long after the start of an outage pulls wait for a server, which may only be
	// restarting. Afterwards they use the stored catalog.
	outageGrace = 20 * time.Second
	// outagePause is how long after a failed request containers start without another one.
	outagePause = 30 * time.Second
	// outageGap is the time between two failures from which they count as different outages.
	outageGap = 10 * time.Minute
)

// Source gives a node the imported images. It stores the last catalog, so that it knows their names
// while no server responds, also after a restart.
type Source struct {
	client client
	grace  time.Duration

	mu                        sync.Mutex
	catalog                   Catalog
	version                   digest.Digest // of the catalog; empty until the file was read
	firstFailure, lastFailure time.Time     // of the current outage
}

// NewSource returns a Source that uses the certificate of this node.
func NewSource(paths config.Paths) *Source {
	return &Source{client: client{paths, pki.Kubelet}, grace: outageGrace}
}

// Find returns the imported image for a reference, or nil if a registry may be asked for it. At the
// start of an outage it waits for the servers.
func (s *Source) Find(ctx context.Context, ref string) *imported.Match {
	s.mu.Lock()
	limit := s.grace
	if time.Since(s.lastFailure) < outageGap {
		limit -= time.Since(s.firstFailure)
	}
	s.mu.Unlock()
	retryUntil := time.Now().Add(limit)
	ctx, cancel := context.WithTimeout(ctx, max(limit, lookupTimeout))
	defer cancel()
	for {
		c, err := s.update(ctx)
		if err == nil || time.Now().After(retryUntil) || ctx.Err() != nil {
			return match(c, ref, err != nil)
		}
		poll.Pause(ctx, time.Second/2)
	}
}

// Peek is like Find, but does not wait during an outage. It is for images that the node may have.
func (s *Source) Peek(ctx context.Context, ref string) *imported.Match {
	s.mu.Lock()
	c, paused := s.catalog, time.Since(s.lastFailure) < outagePause
	s.mu.Unlock()
	if paused {
		return match(c, ref, true)
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	c, err := s.update(ctx)
	return match(c, ref, err != nil)
}

func match(c Catalog, ref string, offline bool) *imported.Match {
	if image, found := c.Find(ref); found {
		return &imported.Match{Image: image, Offline: offline}
	}
	return nil
}

// update returns the current catalog, or an error and the stored one.
func (s *Source) update(ctx context.Context) (Catalog, error) {
	c, version := s.stored(ctx)
	started := time.Now()
	text, err := s.download(ctx, version)
	if err == nil && len(text) > 0 {
		c = Catalog{}
		err = json.Unmarshal(text, &c)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		if time.Since(s.lastFailure) > outageGap {
			s.firstFailure = started
			log.G(ctx).WithError(err).Warn("failed to list imported images; using the last list")
		}
		s.lastFailure = time.Now()
		return s.catalog, err
	}
	s.lastFailure = time.Time{}
	if len(text) == 0 {
		return c, nil
	}
	s.catalog, s.version = c, digest.FromBytes(text)
	if file := s.client.paths.ImageNames; len(c.Images) == 0 {
		err = atomicfile.Remove(file)
	} else {
		err = atomicfile.Write(file, text, 0o600)
	}
	if err != nil {
		s.version = digest.FromString("") // so that the next update stores it
		log.G(ctx).WithError(err).Warn("failed to store list of imported images")
	}
	return c, nil
}

func (s *Source) stored(ctx context.Context) (Catalog, digest.Digest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.version == "" {
		text, err := os.ReadFile(s.client.paths.ImageNames)
		if s.version = digest.FromBytes(text); err == nil {
			err = json.Unmarshal(text, &s.catalog)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.G(ctx).WithError(err).WithField("path", s.client.paths.ImageNames).Warn("failed to read list of imported images")
		}
	}
	return s.catalog, s.version
}

// download returns the catalog, or nothing if it still has this version.
func (s *Source) download(ctx context.Context, version digest.Digest) ([]byte, error) {
	response, err := s.client.do(ctx, target{}, http.MethodGet, catalogPath+"?have="+version.String(), nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

// Fetch returns the content of a blob. It implements containerd's Fetcher, whose callers verify it.
func (s *Source) Fetch(ctx context.Context, d ocispec.Descriptor) (io.ReadCloser, error) {
	response, err := s.client.do(ctx, target{}, http.MethodGet, blobsPath+d.Digest.String(), nil)
	if err != nil {
		return nil, fmt.Errorf("download: %w", err)
	}
	return response.Body, nil
}
