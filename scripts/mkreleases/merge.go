package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

// read returns the union of the list and the published files. It verifies each file, because whoever can
// change a published file must not get it signed. A published file that fails is skipped with a warning,
// unless no other list remains.
func (o options) read(keys releases.Keys) (releases.List, error) {
	list, err := open(keys, o.list)
	mayBeMissing := o.create || len(o.published) > 0
	if err != nil && (!mayBeMissing || !errors.Is(err, fs.ErrNotExist)) {
		return list, fmt.Errorf("read %s: %w", o.list, err)
	}
	found := err == nil
	for _, file := range o.published {
		other, err := open(keys, file)
		if err != nil {
			fmt.Fprintf(os.Stderr, "warning: skipping the published file %s: %v\n", filepath.Base(file), err)
			continue
		}
		merge(&list, other)
		found = true
	}
	if !found && len(o.published) > 0 {
		return list, errors.New("no published file is usable: set RESTORE to a copy of the list, or TRUSTED_KEYS to the key that has signed it")
	}
	return list, nil
}

func open(keys releases.Keys, file string) (releases.List, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return releases.List{}, err
	}
	return keys.Open(text)
}

// merge adds the releases and marks of another list. No change of a list removes a mark, so it does not
// matter which list is newer. Of two builds of a version, the later build stays.
func merge(list *releases.List, other releases.List) {
	list.Serial = max(list.Serial, other.Serial)
	for _, r := range other.Releases {
		old := list.Find(r.Version)
		if old == nil || r.Date.After(old.Date) {
			add(list, r)
			continue
		}
		copyMarks(old, r)
	}
}

// add keeps the marks of a draft that is built again.
func add(list *releases.List, r releases.Release) {
	if old := list.Find(r.Version); old != nil {
		copyMarks(&r, *old)
		*old = r
		return
	}
	list.Releases = append(list.Releases, r)
	slices.SortFunc(list.Releases, func(a, b releases.Release) int { return releases.Compare(a.Version, b.Version) })
	list.Releases = list.Releases[max(len(list.Releases)-releases.MaxReleases, 0):]
}

func copyMarks(to *releases.Release, from releases.Release) {
	to.Withdrawn = to.Withdrawn || from.Withdrawn
	to.Manual = to.Manual || from.Manual
}
