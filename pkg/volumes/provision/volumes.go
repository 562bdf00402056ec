package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// volumeMode allows pods to write as any user.
const volumeMode fs.FileMode = 0o777

// Volumes manages the directories of volumes on a node.
type Volumes struct{ storage volumedir.Storage }

// NewVolumes returns the Volumes of a storage directory. It need not exist.
func NewVolumes(dir string) Volumes { return Volumes{volumedir.At(dir)} }

// Create creates the directory of a volume if needed, and returns its path.
func (v Volumes) Create(name string) (string, error) {
	path, err := v.path(name)
	if err != nil {
		return "", err
	}
	if err := v.storage.Make(); err != nil {
		return "", err
	}
	storage, err := os.OpenRoot(v.storage.Dir())
	if err != nil {
		return "", fmt.Errorf("open storage directory: %w", err)
	}
	defer storage.Close()
	if err := storage.Mkdir(name, volumeMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("create volume %s: %w", path, err)
	}
	if info, err := storage.Lstat(name); err != nil || !info.IsDir() {
		return "", errors.Join(fmt.Errorf("create volume %s: not a directory", path), err)
	}
	if err := storage.Chmod(name, volumeMode); err != nil { // Mkdir applies the umask
		return "", fmt.Errorf("set mode of volume %s: %w", path, err)
	}
	if err := errors.Join(atomicfile.SyncDir(path), atomicfile.SyncDir(v.storage.Dir())); err != nil {
		return "", err
	}
	return path, v.storage.Mark(name)
}

// prepareSubvolume creates a new volume as a subvolume, if the node can. Otherwise the leader converts it
// later, or says why it has no standby copy.
func (v Volumes) prepareSubvolume(ctx context.Context, name string) error {
	path, err := v.path(name)
	if err != nil || atomicfile.Exists(path) || btrfs.Check(v.storage.Dir()) != nil {
		return err
	}
	if err := v.storage.Make(); err != nil {
		return err
	}
	return btrfs.Create(ctx, path)
}

// Remove moves a volume to the trash. It returns an error if the path is not in the storage directory,
// or if a container uses it. A former storage directory stays as it is: the copy goes to the trash once it
// has all its data.
func (v Volumes) Remove(ctx context.Context, name, path string, origin volumedir.Origin) error {
	v.storage = v.storage.In(volumedir.NodePathOf(path))
	own, err := v.path(name)
	if err != nil {
		return err
	}
	isFormer := filepath.IsAbs(path) && filepath.Base(path) == name && atomicfile.Exists(path)
	if path != own && !isFormer {
		return fmt.Errorf("remove volume %s: not in the storage directory %s of this node", path, v.storage.Dir())
	}
	if err := v.storage.CheckFollowed(ctx, path); err != nil {
		return fmt.Errorf("remove volume %s: %w", name, err)
	}
	return v.storage.Discard(ctx, name, origin)
}

// path returns the path of a volume, or an error for an invalid name.
func (v Volumes) path(name string) (string, error) {
	if !volumedir.ValidName(name) {
		return "", fmt.Errorf("invalid volume name %q", name)
	}
	return filepath.Join(v.storage.Dir(), name), nil
}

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
	// nodePathQuery is the directory of the StorageClass, if it names one.
	nodePathQuery = "nodePath"
	// othersQuery is true if the cluster has other volumes on the node.
	othersQuery = "others"
	// subvolumeQuery is true if the claim asks for a standby copy.
	subvolumeQuery = "subvolume"
)

// ServeHTTP creates, removes and lists volumes. The caller must check that the client is a server of the
// cluster.
func (v Volumes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, NodePath)
	if r.Method == http.MethodGet {
		v.serveInventory(r.Context(), w)
		return
	}
	done, err := v.storage.Use()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer done()
	var path string
	switch r.Method {
	case http.MethodPut:
		v, err = v.in(r.URL.Query().Get(nodePathQuery))
		if err == nil && r.URL.Query().Get(othersQuery) == "true" {
			err = v.storage.CheckDisk()
		}
		if err == nil && r.URL.Query().Get(subvolumeQuery) == "true" {
			err = v.prepareSubvolume(r.Context(), name)
		}
		if err == nil {
			path, err = v.Create(name)
		}
	case http.MethodDelete:
		var origin volumedir.Origin
		_ = json.Unmarshal([]byte(r.URL.Query().Get(originQuery)), &origin) // the data goes to the trash without it, too
		err = v.Remove(r.Context(), name, r.URL.Query().Get(pathQuery), origin)
	default:
		http.Error(w, "method not allowed; use GET, PUT or DELETE", http.StatusMethodNotAllowed)
		return
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	entry := log.G(r.Context()).WithField("name", name)
	if r.Method == http.MethodPut {
		entry.Info("created volume")
	} else {
		entry.Info("moved volume to the trash")
	}
	_, _ = io.WriteString(w, path) // the client may have disconnected
}

// in returns the Volumes of a node path, or of the default directory, if new ones can be created there.
func (v Volumes) in(nodePath string) (Volumes, error) {
	if nodePath == "" {
		return v, v.storage.CheckDevice()
	}
	if err := nodepaths.Check(nodePath); err != nil {
		return v, err
	}
	v.storage = v.storage.In(nodePath)
	if err := v.storage.CheckMounted(); err != nil {
		return v, fmt.Errorf("%w; if only some nodes have that directory, name them in allowedTopologies of the StorageClass", err)
	}
	return v, nil
}

func (v Volumes) serveInventory(ctx context.Context, w http.ResponseWriter) {
	found, err := v.storage.InventoryOfNode(ctx)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(found) // the client may have disconnected
}
