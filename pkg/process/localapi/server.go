package localapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/version"
)

// Status is the state of kelp on one machine.
type Status struct {
	Version string `json:"version"`
	Node    string `json:"node"`
	PID     int    `json:"pid"`
	API     string `json:"api"` // URL of the API server, as this machine reaches it
	Ready   bool   `json:"ready"`
	// Upgrade is the pending or the last upgrade of this machine.
	Upgrade bootguard.State `json:"upgrade,omitzero"`
	supervisor.Snapshot
}

// Server serves the socket.
type Server struct {
	cfg      config.Config
	apiURL   string
	path     string
	snapshot func() supervisor.Snapshot
	mux      *http.ServeMux
	http     *http.Server
	done     chan struct{}
}

// New returns a server that reports the state that snapshot returns. apiURL is the API server's, as
// this machine reaches it.
func New(cfg config.Config, apiURL string, snapshot func() supervisor.Snapshot) *Server {
	s := &Server{cfg: cfg, apiURL: apiURL, path: cfg.Paths().StatusSocket, snapshot: snapshot, done: make(chan struct{})}
	s.mux = http.NewServeMux()
	s.mux.HandleFunc("GET /status", s.status)
	s.http = &http.Server{Handler: s.mux, ReadHeaderTimeout: 5 * time.Second}
	return s
}

// Handle registers a handler for a pattern of http.ServeMux. Call it before Listen.
func (s *Server) Handle(pattern string, handler http.Handler) { s.mux.Handle(pattern, handler) }

// Listen creates the socket and serves it until Close.
func (s *Server) Listen(ctx context.Context) error {
	path := s.path
	// Containers with user namespaces have their root file systems below this directory.
	if err := os.MkdirAll(filepath.Dir(path), 0o711); err != nil {
		return fmt.Errorf("create directory of the status socket: %w", err)
	}
	if err := atomicfile.Remove(path); err != nil {
		return fmt.Errorf("remove old status socket: %w", err)
	}
	// The socket is restricted before it gets its final name, so that no other user can connect.
	tmp := path + ".new"
	_ = os.Remove(tmp)
	l, err := (&net.ListenConfig{}).Listen(ctx, "unix", tmp)
	if err != nil {
		return fmt.Errorf("listen on status socket: %w", err)
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	if err := errors.Join(os.Chmod(tmp, 0o600), os.Rename(tmp, path)); err != nil {
		return errors.Join(fmt.Errorf("restrict status socket: %w", err), l.Close())
	}
	go func() { // ends with Close
		defer close(s.done)
		_ = s.http.Serve(rootListener{l.(*net.UnixListener)}) // http.ErrServerClosed
	}()
	return nil
}

// Close stops serving and removes the socket.
func (s *Server) Close() {
	_ = s.http.Close()
	<-s.done
	_ = os.Remove(s.path)
}

func (s *Server) status(w http.ResponseWriter, _ *http.Request) {
	snap := s.snapshot()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(Status{
		Version: version.Version, Node: s.cfg.Node.Name, PID: os.Getpid(), API: s.apiURL,
		Ready: snap.Ready(), Snapshot: snap, Upgrade: bootguard.Store{Dir: s.cfg.Paths().Upgrade}.State(),
	})
}
