package deletions

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// ServeHTTP serves Path. The caller must check that the client is a server.
func (r *Recorder) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	name := strings.TrimPrefix(req.URL.Path, Path)
	switch {
	case name == "" && req.Method == http.MethodGet:
		r.serveList(w, req)
	case NamespaceOf(name) == "", !atomicfile.Exists(r.shelf.file(name)):
		http.Error(w, "there is no such snapshot", http.StatusNotFound)
	case req.Method == http.MethodDelete:
		if err := r.shelf.discard(name); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	default:
		r.serveFile(w, name)
	}
}

func (r *Recorder) serveList(w http.ResponseWriter, req *http.Request) {
	namespace := req.URL.Query().Get("namespace")
	var answer listing
	if err := r.flush(req.Context(), namespace); err != nil {
		answer.Problem = err.Error()
	}
	var err error
	answer.Entries, err = r.shelf.list(namespace)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // the client may have disconnected
}

func (r *Recorder) serveFile(w http.ResponseWriter, name string) {
	f, err := os.Open(r.shelf.file(name))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer f.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = io.Copy(w, f) // the client verifies the file
}
