package volumedir

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const (
	// arrivalsDir has an empty file for each transfer that has brought a volume from another node. It is on
	// the disk of the volumes, so that it goes back in time with them.
	arrivalsDir = ".arrivals"
	maxArrivals = 4096
)

func (s Storage) arrivalFile(operation string) string {
	return filepath.Join(s.dir, arrivalsDir, keyOf(operation))
}

// HasArrived reports whether this disk has got the data of the transfer with an ID.
func (s Storage) HasArrived(operation string) (bool, error) { return present(s.arrivalFile(operation)) }

// RecordArrival makes HasArrived true. If there are too many records, it deletes the oldest.
func (s Storage) RecordArrival(operation string) error {
	dir := filepath.Join(s.dir, arrivalsDir)
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var files []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil { // otherwise it was just removed
			files = append(files, info)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, old := range files[min(len(files), maxArrivals):] {
		_ = os.Remove(filepath.Join(dir, old.Name())) // the next arrival tries again
	}
	return atomicfile.Write(s.arrivalFile(operation), nil, 0o600)
}
