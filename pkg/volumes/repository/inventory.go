package repository

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Names returns the names of the repositories in a location, including incomplete ones.
func (s *Stores) Names(ctx context.Context, at Location) ([]string, error) {
	folder, err := s.Open(ctx, at, "", AccessRead)
	if err != nil {
		return nil, err
	}
	names, err := folder.Children(ctx)
	return slices.DeleteFunc(names, func(name string) bool { return !ValidName.MatchString(name) }), err
}

// HasFolder reports whether a location has the folder of the repositories. A bucket has no empty folders.
func (s *Stores) HasFolder(ctx context.Context, at Location) (bool, error) {
	if !at.InBucket() {
		return atomicfile.Exists(filepath.Join(at.Path, Folder)), nil
	}
	names, err := s.Names(ctx, at)
	return len(names) > 0, err
}

// SnapshotIDs returns the IDs of the restic snapshots in a repository.
func SnapshotIDs(ctx context.Context, files Store) (ids []string, err error) {
	err = files.List(ctx, "snapshots", func(name string, _ int64) error {
		if validFile.MatchString(name) {
			ids = append(ids, path.Base(name))
		}
		return nil
	})
	return ids, err
}

// Inventory returns a hash of the names and sizes of restic's files, in any order. It downloads none.
func Inventory(ctx context.Context, files Store) (string, error) {
	var sum [sha256.Size]byte
	err := files.List(ctx, "", func(name string, size int64) error {
		if strings.HasPrefix(name, marksDir+"/") {
			return nil
		}
		if name == configFile || strings.Contains(name, "/") {
			for i, b := range sha256.Sum256(fmt.Appendf(nil, "%s %d", name, size)) {
				sum[i] ^= b
			}
		}
		return nil
	})
	return hex.EncodeToString(sum[:]), err
}
