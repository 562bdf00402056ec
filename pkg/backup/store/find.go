package store

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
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
	if err := disk.Responds(context.Background(), filepath.Dir(d.Path(name))); err != nil {
		return "", err
	}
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

// newestIfDirectory returns the cluster's newest snapshot if source is the path of a directory, and else
// source. A word without a slash is the name of a snapshot.
func newestIfDirectory(source string, ring backup.Keyring) (string, error) {
	if err := disk.Responds(context.Background(), source); err != nil {
		return "", err
	}
	info, err := os.Stat(source)
	if err != nil || !info.IsDir() || !strings.ContainsRune(source, filepath.Separator) {
		return source, nil
	}
	list, err := Dir(source).List()
	if err != nil {
		return "", err
	}
	if len(list) == 0 {
		return "", fmt.Errorf("%s has no snapshots: check that its disk is mounted", source)
	}
	// A file without a description has the time at which it was copied.
	slices.SortStableFunc(list, func(a, b Entry) int { return cmp.Compare(nameTime(b.Name), nameTime(a.Name)) })
	name, err := chooseNewest(list, ring.ClusterHash())
	if err != nil {
		return "", fmt.Errorf("%s: %w", source, err)
	}
	return filepath.Abs(filepath.Join(source, name))
}
