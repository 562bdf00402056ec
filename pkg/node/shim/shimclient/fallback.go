package shimclient

import "path/filepath"

// Fallback tells all shims of a node to create a container with runc if another runtime cannot create it.
// kelp writes it to FallbackFile unless a user has made that runtime the default.
type Fallback struct {
	// Runtime is the name of that program, without its directory.
	Runtime string `json:"runtime"`
	// Chosen is set if that runtime is the default because kelp has chosen it.
	Chosen bool `json:"chosen"`
	// Unusable is set while that program fails its trial. Shims then do not try it first.
	Unusable bool `json:"unusable"`
	// Runc is the path of the embedded runc.
	Runc string `json:"runc"`
}

// FallbackFile returns the path of the Fallback, below the directory of containerd's state.
func FallbackFile(state string) string { return filepath.Join(state, "runtime-fallback.json") }
