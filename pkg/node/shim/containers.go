package shim

import (
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/containerd/containerd/api/types/runc/options"
)

// isNative reports whether the containers of a runtime are ordinary processes below the shim. Other programs
// with the command line of runc, such as gVisor's, must pass on signals themselves.
func isNative(opts *options.Options) bool {
	return filepath.Base(opts.GetBinaryName()) == "runc" || isRemovable(opts)
}

// isRemovable reports whether a native runtime belongs to the host, which can remove or break it under its containers.
func isRemovable(opts *options.Options) bool {
	name := filepath.Base(opts.GetBinaryName())
	return name == "crun" || name == "youki"
}

// container is a container of this shim.
type container struct {
	bundle  string
	options *options.Options
	// first is a handle of its first process. It never refers to a later process with the same ID.
	first *os.Process
	// deleteFailed is set when the runtime has failed to delete the container, or cannot delete it.
	deleteFailed atomic.Bool
}

// containers are those of a shim, by their IDs. The zero value is ready for use.
type containers struct {
	mu   sync.Mutex
	byID map[string]*container
	// stranded is set when upstream's service keeps a container that was deleted without its runtime.
	stranded bool
}

func (all *containers) add(id, bundle string, opts *options.Options, pid int) {
	first, _ := os.FindProcess(pid) // It has no errors on Linux.
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byID == nil {
		all.byID = map[string]*container{}
	}
	all.byID[id] = &container{bundle: bundle, options: opts, first: first}
}

// get returns nil for an unknown container.
func (all *containers) get(id string) *container {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byID[id]
}

// remove forgets a deleted container. The garbage collector closes its handle, which a request may still use.
func (all *containers) remove(id string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	c := all.byID[id]
	if c != nil && c.deleteFailed.Load() {
		all.stranded = true
	}
	delete(all.byID, id)
}

// onlyStranded reports whether upstream's service has containers, and all of them are deleted.
func (all *containers) onlyStranded() bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.stranded && len(all.byID) == 0
}
