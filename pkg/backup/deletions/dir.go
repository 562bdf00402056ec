package deletions

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const descriptionSuffix = ".json"

// dir has a file and a description for each snapshot. The description is written last, and is deleted first.
type dir string

func dirOf(p config.Paths) dir { return dir(p.DeletedObjects) }

func (d dir) path(name string) string { return filepath.Join(string(d), name) }

func (d dir) file(name string) string { return d.path(store.ObjectName(name) + store.Compressed) }

func (d dir) description(name string) string {
	return d.path(store.ObjectName(name) + descriptionSuffix)
}

// list returns the snapshots of a namespace, or all for "", the oldest first. A damaged description hides no other.
func (d dir) list(namespace string) ([]Entry, error) {
	files, err := d.files()
	if err != nil {
		return nil, err
	}
	var list []Entry
	for _, file := range files {
		name, isDescription := strings.CutSuffix(file, descriptionSuffix)
		of := NamespaceOf(name)
		isWanted := namespace == "" || of == namespace
		if !isDescription || of == "" || !isWanted {
			continue
		}
		var e Entry
		found, err := atomicfile.ReadJSON(d.path(file), &e)
		if err == nil && found && e.Name == name {
			list = append(list, e)
		}
	}
	slices.SortFunc(list, compareEntries)
	return list, nil
}

func (d dir) files() ([]string, error) {
	files, err := os.ReadDir(string(d))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list snapshots of deleted objects: %w", err)
	}
	var names []string
	for _, f := range files {
		names = append(names, f.Name())
	}
	return names, nil
}

func (d dir) describe(e Entry) error { return atomicfile.WriteJSON(d.description(e.Name), e) }

func (d dir) remove(name string) error {
	if err := atomicfile.Remove(d.description(name)); err != nil {
		return err
	}
	return atomicfile.Remove(d.file(name))
}

// Count returns how many snapshots this server has. It reads only the names of the files.
func Count(p config.Paths) (int, error) {
	files, err := dirOf(p).files()
	count := 0
	for _, file := range files {
		if NamespaceOf(file) != "" {
			count++
		}
	}
	return count, err
}
