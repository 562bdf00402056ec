package store

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Find is like Path for a snapshot that is only read. The name can lack its suffix, as it does in the
// list of a volume's backups, or be that of a file in the working directory.
func (d Dir) Find(name string) string {
	for _, path := range []string{d.Path(name), d.Path(name + Compressed), d.Path(name + Extension), name} {
		if atomicfile.Exists(path) {
			return path
		}
	}
	return d.Path(name)
}

// Resolve is Find, and also accepts the name that the user has given a snapshot when it was saved.
func (d Dir) Resolve(name string) (string, error) {
	if path := d.Find(name); atomicfile.Exists(path) || strings.ContainsRune(name, filepath.Separator) {
		return path, nil
	}
	list, err := d.List()
	if err != nil {
		return "", err
	}
	var names []string
	for _, e := range list {
		names = append(names, e.Name)
	}
	found, err := onlyWithPrefix(names, name)
	return d.Path(cmp.Or(found, name)), err
}

// onlyWithPrefix returns the name that begins with some whole words, or "". It returns an error if several do.
func onlyWithPrefix(names []string, prefix string) (string, error) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, prefix+"-") })
	switch len(names) {
	case 0:
		return "", nil
	case 1:
		return names[0], nil
	}
	return "", hint.New(fmt.Sprintf("the names of %d snapshots begin with %q", len(names), prefix), "use a full name from kelp snapshot list, such as "+names[len(names)-1])
}
