package provision

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Paths for creating volumes with PUT, removing them with DELETE, and listing them with GET.
const (
	// ServerPath is the path on API servers. The names of a node and a volume follow.
	ServerPath = volumedir.ServerPath
	// NodePath is the path on the node. The name of a volume follows.
	NodePath = "/storage/"
	// pathQuery is the parameter for the path of the volume to remove.
	pathQuery = "path"
	// originQuery is the parameter for its volumedir.Origin, as JSON.
	originQuery = "origin"
	// othersQuery is true if the cluster has other volumes on the node.
	othersQuery = "others"
)

// ServeHTTP creates, removes and lists volumes. The caller must check that the client is a server of the
// cluster.
func (v Volumes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, NodePath)
	var path, done string
	var err error
	switch r.Method {
	case http.MethodGet:
		v.serveInventory(w)
		return
	case http.MethodPut:
		done = "created volume"
		if r.URL.Query().Get(othersQuery) == "true" {
			err = volumedir.At(v.dir).CheckDisk()
		}
		if err == nil {
			path, err = v.Create(name)
		}
	case http.MethodDelete:
		done = "moved volume to the trash"
		var origin volumedir.Origin
		_ = json.Unmarshal([]byte(r.URL.Query().Get(originQuery)), &origin) // a leader of format 3 sends none
		err = v.Remove(r.Context(), name, r.URL.Query().Get(pathQuery), origin)
	default:
		http.Error(w, "method not allowed; use GET, PUT or DELETE", http.StatusMethodNotAllowed)
		return
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	log.G(r.Context()).WithField("name", name).Info(done)
	_, _ = io.WriteString(w, path) // the client may have disconnected
}

func (v Volumes) serveInventory(w http.ResponseWriter) {
	found, err := volumedir.At(v.dir).Inventory()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(found) // the client may have disconnected
}
