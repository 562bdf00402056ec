package nodepaths

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// Subdirectory is the only thing that kelp creates in a node path. It has the layout of the storage directory.
const Subdirectory = "kelp-storage"

// pathFile has the node path itself.
const pathFile = "path"

// Check returns an error unless a text is a clean, absolute path outside of kelp's own directories of this kind.
func Check(nodePath string) error {
	isClean := filepath.IsAbs(nodePath) && filepath.Clean(nodePath) == nodePath && !strings.ContainsFunc(nodePath, unicode.IsControl)
	switch {
	case !isClean:
		return fmt.Errorf("%.200q is not an absolute path", nodePath)
	case strings.Contains(nodePath+"/", "/"+Subdirectory+"/"):
		return fmt.Errorf("%.200q contains %s: name the directory above that", nodePath, Subdirectory)
	}
	return nil
}

// Of returns the node path whose subdirectory contains a path, or "".
func Of(path string) string {
	above, _, found := strings.Cut(filepath.Clean(path), "/"+Subdirectory+"/")
	if !found {
		return ""
	}
	return filepath.Join("/", above)
}

// Storage returns the directory with the volumes of a node path.
func Storage(nodePath string) string { return filepath.Join(nodePath, Subdirectory) }

// Registry has the node paths of a machine.
type Registry struct{ dir string }

// Beside returns the Registry of the data directory that contains the default storage directory.
func Beside(storage string) Registry {
	return Registry{filepath.Join(filepath.Dir(storage), "agent", "volumes", "dirs")}
}

// Records returns the directory for all that the machine records about a node path.
func (r Registry) Records(nodePath string) string {
	return filepath.Join(r.dir, fmt.Sprintf("%.8x", sha256.Sum256([]byte(nodePath))))
}

// Has reports whether a node path is recorded.
func (r Registry) Has(nodePath string) bool {
	return atomicfile.Exists(filepath.Join(r.Records(nodePath), pathFile))
}

// Add records a node path, unless it is known.
func (r Registry) Add(nodePath string) error {
	if r.Has(nodePath) {
		return nil
	}
	file := filepath.Join(r.Records(nodePath), pathFile)
	if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return fmt.Errorf("record directory of volumes: %w", err)
	}
	return atomicfile.Write(file, []byte(nodePath+"\n"), 0o600)
}

// List returns the recorded node paths.
func (r Registry) List() (list []string) {
	entries, _ := os.ReadDir(r.dir) // most machines have none
	for _, e := range entries {
		text, _ := os.ReadFile(filepath.Join(r.dir, e.Name(), pathFile)) // the next mount of a volume writes it again
		if nodePath := strings.TrimSuffix(string(text), "\n"); Check(nodePath) == nil {
			list = append(list, nodePath)
		}
	}
	return list
}

// AllStorage returns the default storage directory, and then those of the node paths. It does not wait for a data
// directory that hangs.
func AllStorage(storage string) []string {
	r := Beside(storage)
	request := disk.Request{Dir: filepath.Dir(storage), Operation: "list directories of volumes in", Limit: time.Second}
	others, _ := disk.Ask(context.Background(), request, func() ([]string, error) { return r.List(), nil })
	list := []string{storage}
	for _, nodePath := range others {
		list = append(list, Storage(nodePath))
	}
	return list
}
