package datastore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/kelp-project/kelp/pkg/config"
)

// CheckReachable returns an error if it cannot tell whether a server has data. Kind and HasData take such
// data for missing, so it must be called before a step that creates or replaces a datastore.
func CheckReachable(p config.Paths) error {
	for _, path := range []string{filepath.Dir(p.Etcd), p.SQLite, p.SQLiteFile, p.Etcd, datadir.ToMemberDir(p.Etcd), datadir.ToWALDir(p.Etcd), p.Epoch} {
		if _, err := exists(path); err != nil {
			return err
		}
	}
	return nil
}

// exists reports whether there is a file or directory at path. A link without its target is an error: the
// data may be on a disk that is not mounted.
func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err == nil {
		_, err = os.Stat(path)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, fmt.Errorf("find datastore: the target of the link %s is missing: mount its disk, or remove the link if the data is lost", path)
	case err != nil:
		return false, fmt.Errorf("find datastore: %w", err)
	}
	return true, nil
}
