package imagestore

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// stagingDir is the directory in the store with the unpacked archives of running imports.
const stagingDir = "staging"

// staging is the response to stagingPath.
type staging struct {
	Name string `json:"name"` // of a directory in stagingDir
}

// copyRequest is the request for copyPath.
type copyRequest struct {
	Images []imported.Image `json:"images"`
	// From is the name of the server that has the blobs.
	From string `json:"from,omitempty"`
	// Staging is set instead for that server itself.
	Staging string `json:"staging,omitempty"`
}

// copyEvent is a line of the response.
type copyEvent struct {
	Copied int64  `json:"copied,omitempty"` // bytes so far
	Done   bool   `json:"done,omitempty"`
	Error  string `json:"error,omitempty"`
}

// send writes a line of a response that stays open. A client that has gone ends the request's context.
func send(w http.ResponseWriter, line any) {
	_ = json.NewEncoder(w).Encode(line)
	_ = http.NewResponseController(w).Flush()
}

// serveStaging provides a directory while the request is open. So a killed command leaves nothing.
func (s *Server) serveStaging(w http.ResponseWriter, r *http.Request) error {
	if _, err := s.started.Get(r.Context()); err != nil {
		return err
	}
	name := rand.Text()
	dir := filepath.Join(s.blobs.dir, stagingDir, name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create directory for the import: %w", err)
	}
	send(w, staging{name})
	<-r.Context().Done()
	_ = os.RemoveAll(dir) // the next start deletes it, too
	return nil
}

// serveCopy stores the blobs of images that have no names yet, and keeps them while the request is
// open.
func (s *Server) serveCopy(w http.ResponseWriter, r *http.Request) error {
	var request copyRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxCatalog)).Decode(&request); err != nil {
		return fmt.Errorf("decode request: %w", err)
	}
	if err := request.validate(); err != nil {
		return err
	}
	if _, err := s.started.Get(r.Context()); err != nil {
		return err
	}
	s.used.Set(struct{}{})
	defer s.changed.Send()
	s.importing.RLock()
	defer s.importing.RUnlock()
	var reported time.Time
	err := s.copy(r.Context(), request, func(copied int64) {
		if time.Since(reported) > time.Second/2 {
			reported = time.Now()
			send(w, copyEvent{Copied: copied})
		}
	})
	if err != nil {
		send(w, copyEvent{Error: err.Error()})
		return nil
	}
	send(w, copyEvent{Done: true})
	<-r.Context().Done()
	return nil
}

// validate checks what becomes part of a path.
func (c copyRequest) validate() error {
	if c.Staging != "" && !filepath.IsLocal(c.Staging) {
		return errors.New("invalid staging directory")
	}
	for _, image := range c.Images {
		for _, m := range image.Manifests {
			if err := m.Digest.Validate(); err != nil {
				return fmt.Errorf("image %s: %w", image.Name, err)
			}
		}
	}
	return nil
}

// copy makes this server have undamaged copies of all blobs of a request.
func (s *Server) copy(ctx context.Context, request copyRequest, report func(copied int64)) error {
	from, err := s.sources(request.From)
	if err != nil {
		return err
	}
	var copied int64
	done := map[digest.Digest]bool{}
	store := func(d ocispec.Descriptor) error {
		if done[d.Digest] {
			return nil
		}
		defer func() { done[d.Digest], copied = true, copied+d.Size }()
		if request.Staging != "" {
			return s.blobs.move(filepath.Join(s.blobs.dir, stagingDir, request.Staging), d.Digest)
		}
		if file, err := s.blobs.read(ctx, d.Digest); err == nil {
			return file.Close()
		}
		return from.copy(ctx, d, s.blobs, func(read int64) { report(copied + read) })
	}
	for _, image := range request.Images {
		if err := s.blobs.walk(ctx, image, store); err != nil {
			return err
		}
	}
	return nil
}
