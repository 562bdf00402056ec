package imagestore

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/opencontainers/go-digest"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// encodedCatalog is the catalog as nodes get it.
type encodedCatalog struct {
	revision int64 // of the document; the text is at least as new
	text     []byte
	digest   digest.Digest
}

// encodedCatalog returns the current catalog. Nodes ask before each container starts, so it reads only
// the revision unless that has changed.
func (s *Server) encodedCatalog(ctx context.Context) (*encodedCatalog, error) {
	ctx, cancel := context.WithTimeout(ctx, datastoreTimeout)
	defer cancel()
	revision, err := state.Revision(ctx, s.documents, document)
	if err != nil {
		return nil, err
	}
	if last := s.encoded.Load(); last != nil && last.revision == revision {
		return last, nil
	}
	c, err := s.catalog(ctx)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	encoded := &encodedCatalog{revision, text, digest.FromBytes(text)}
	s.encoded.Store(encoded)
	return encoded, nil
}

// serveCatalog responds without a body if the parameter "have" is the digest of the catalog.
func (s *Server) serveCatalog(w http.ResponseWriter, r *http.Request) error {
	c, err := s.encodedCatalog(r.Context())
	if err != nil {
		return err
	}
	if r.URL.Query().Get("have") == c.digest.String() {
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(c.text) // the client notices an incomplete response
	return nil
}
