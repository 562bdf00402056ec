package join

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"time"

	"github.com/containerd/log"
)

// InstallPath is where a machine with a token downloads install.sh, and the binary as kelp-ARCH.
const InstallPath = "/v1-kelp/install/"

// runningBinary is the binary of this process, even if an upgrade has replaced the file.
const runningBinary = "/proc/self/exe"

// download sends a file of the installation. It does not use up a one-time token.
func (s *Server) download(w http.ResponseWriter, r *http.Request) {
	err := s.sendFile(w, r)
	if err == nil {
		return
	}
	if s.logged.allow(caller{network: networkOf(addressOf(r))}) {
		log.G(r.Context()).WithError(err).WithField("address", addressOf(r)).WithField("path", r.URL.Path).Warn("rejected download")
	}
	denied := errInternal
	errors.As(err, &denied)
	writeError(w, denied)
}

func (s *Server) sendFile(w http.ResponseWriter, r *http.Request) error {
	s.called.Set(struct{}{})
	if s.Ready(r.Context()) != nil { // the default tokens are not published yet
		return &httpError{status: http.StatusServiceUnavailable, text: "the server is starting"}
	}
	if _, err := s.authenticate(r.Context(), r); err != nil {
		return err
	}
	switch name := r.PathValue("file"); name {
	case "install.sh":
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, s.opts.InstallScript) // a client that has disconnected retries
	case "kelp-" + runtime.GOARCH:
		binary, err := os.Open(runningBinary)
		if err != nil {
			return fmt.Errorf("read the binary: %w", err)
		}
		defer binary.Close()
		w.Header().Set("Content-Type", "application/octet-stream")
		http.ServeContent(w, r, name, time.Time{}, binary)
	default:
		return &httpError{status: http.StatusNotFound, text: "this server has only install.sh and kelp-" + runtime.GOARCH + ": for another architecture, create the user data with --install-url"}
	}
	return nil
}
