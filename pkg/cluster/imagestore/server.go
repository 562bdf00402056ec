package imagestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	"github.com/opencontainers/go-digest"
	"k8s.io/apimachinery/pkg/util/cache"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/pki"
)

// The paths on the API port.
const (
	catalogPath = "/v1-kelp/images/catalog"
	blobsPath   = "/v1-kelp/images/blobs/"
	missingPath = "/v1-kelp/images/missing"
	stagingPath = "/v1-kelp/images/staging"
	copyPath    = "/v1-kelp/images/copy"
)

// datastoreTimeout limits a request to the datastore.
const datastoreTimeout = 15 * time.Second

// Authenticator identifies clients by their certificates.
type Authenticator interface {
	// NodeFromCertificate returns the name of the node that sends a request, or "".
	NodeFromCertificate(*http.Request) string
	// IsServer reports whether a server sends a request.
	IsServer(*http.Request) bool
}

// Server stores the imported images on one server, and serves them.
type Server struct {
	// Backup has the blobs that no server has. It may be nil, and must be set before Run.
	Backup         Opener
	damagedBackups *cache.Expiring // errors by digest

	cfg       config.Config
	documents *state.Store
	clients   Authenticator
	client    client
	blobs     *blobs
	changed   wakeup.Signal
	now       func() time.Time

	started latest.Value[struct{}] // the files of interrupted imports are deleted
	used    latest.Value[struct{}] // the cluster has or had images
	message latest.Value[string]
	encoded atomic.Pointer[encodedCatalog] // of the last request of a node
	// importing is locked for reading while there are blobs whose names are not written yet.
	importing sync.RWMutex
}

// NewServer returns a Server. It starts nothing and changes no files.
func NewServer(cfg config.Config, documents *state.Store, clients Authenticator) *Server {
	s := &Server{cfg: cfg, documents: documents, clients: clients, client: client{cfg.Paths(), pki.Kelp}, changed: wakeup.New(), now: time.Now}
	s.blobs, s.damagedBackups = newBlobs(cfg.Paths().ImageStore, s.changed.Send), cache.NewExpiring()
	return s
}

// Register registers the handlers. Nodes can only read.
func (s *Server) Register(handle func(pattern string, handler http.Handler)) {
	handle("GET "+catalogPath, s.forMachines(s.serveCatalog))
	handle("GET "+blobsPath+"{digest}", s.forMachines(s.serveBlob))
	handle("GET "+missingPath, s.forServers(s.serveMissing))
	handle("POST "+stagingPath, s.forServers(s.serveStaging))
	handle("POST "+copyPath, s.forServers(s.serveCopy))
}

// handler returns an error only before it has written a response.
type handler func(http.ResponseWriter, *http.Request) error

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := h(w, r); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

func (s *Server) forMachines(next handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if s.clients.NodeFromCertificate(r) == "" && !s.clients.IsServer(r) {
			http.Error(w, "a node certificate is required", http.StatusUnauthorized)
			return nil
		}
		return next(w, r)
	}
}

func (s *Server) forServers(next handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if !s.clients.IsServer(r) {
			http.Error(w, "only servers may send this request", http.StatusForbidden)
			return nil
		}
		return next(w, r)
	}
}

// catalog reads the catalog from the datastore. With a cache, a pod that is created right after an
// import could get its image from a registry.
func (s *Server) catalog(ctx context.Context) (Catalog, error) {
	ctx, cancel := context.WithTimeout(ctx, datastoreTimeout)
	defer cancel()
	c, err := state.Get[Catalog](ctx, s.documents, document)
	if c.Changes > 0 {
		s.used.Set(struct{}{})
	}
	return c, err
}

// serveBlob serves a blob. If this server lacks it, a node gets that of another server: it may reach
// only this one.
func (s *Server) serveBlob(w http.ResponseWriter, r *http.Request) error {
	d, err := digest.Parse(r.PathValue("digest"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return nil
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	file, err := s.blobs.read(r.Context(), d)
	if err == nil {
		defer file.Close()
		http.ServeContent(w, r, "", time.Time{}, file)
		return nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		log.G(r.Context()).WithError(err).Error("failed to read blob of an imported image")
	}
	if s.clients.IsServer(r) {
		return errors.New("it is missing there")
	}
	s.changed.Send()
	from, err := s.sources("")
	if err != nil {
		return err
	}
	response, err := from.get(r.Context(), d)
	if err != nil {
		return fmt.Errorf("server %s: %w", s.cfg.Node.Name, err)
	}
	defer response.Body.Close()
	w.Header().Set("Content-Length", strconv.FormatInt(response.ContentLength, 10))
	_, _ = io.Copy(w, response.Body) // the client verifies what it receives
	return nil
}
