package inputdir

import (
	"slices"
	"strings"
)

// Kind says which files of a directory kelp reads.
type Kind struct {
	endings   []string
	anyCase   bool // of the endings
	recursive bool // subdirectories are read, but not links to directories
	skips     bool // a file NAME.skip disables the file NAME
}

// The kinds of directories.
var (
	Settings   = Kind{endings: []string{".yaml", ".yml"}}
	Containerd = Kind{endings: []string{".toml"}}
	Kubelet    = Kind{endings: []string{".conf"}, recursive: true}
	Manifests  = Kind{endings: []string{".yaml", ".yml", ".json"}, anyCase: true, recursive: true, skips: true}
	Images     = Kind{endings: []string{".tar", ".tar.gz", ".tgz", ".tar.zst"}}
	Charts     = Kind{endings: []string{".tgz"}}
)

// Reads reports whether kelp reads a file with this name.
func (k Kind) Reads(name string) bool {
	if k.anyCase {
		name = strings.ToLower(name)
	}
	return slices.ContainsFunc(k.endings, func(ending string) bool { return strings.HasSuffix(name, ending) })
}
