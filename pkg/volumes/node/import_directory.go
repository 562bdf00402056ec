package node

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
)

// DirectorySource returns the files in a directory. That must not contain the storage directory, into
// which they may be copied.
func DirectorySource(ctx context.Context, dir, storage string) (*Source, error) {
	if contains(dir, storage) {
		return nil, fmt.Errorf("%s contains the volumes of kelp: name the directory with the files of one claim", dir)
	}
	before, err := versionOf(ctx, dir)
	s := &Source{need: before.bytes}
	s.read = func(ctx context.Context) error {
		if err := s.addDirectory(ctx, dir); err != nil {
			return err
		}
		after, err := versionOf(ctx, dir)
		if err == nil && after.sum != before.sum {
			return fmt.Errorf("files in %s have changed during the copy: stop the program that writes them", dir)
		}
		return err
	}
	return s, err
}

// contains reports whether a directory is an absolute path or one of its parents.
func contains(dir, path string) bool {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	outer, _ := os.Stat(dir) // a missing file is the same as no other
	inner, _ := os.Stat(path)
	if os.SameFile(outer, inner) {
		return true
	}
	return path != filepath.Dir(path) && contains(dir, filepath.Dir(path))
}

// treeVersion changes with each file in a directory.
type treeVersion struct {
	sum   [4]uint64
	bytes int64
}

func versionOf(ctx context.Context, dir string) (v treeVersion, err error) {
	err = visitAll(ctx, dir, func(f file) error {
		st := &f.status
		addTo(&v.sum, sha256.Sum256(fmt.Appendln(nil, f.path, st.Size, st.Mtim, st.Ctim)))
		if isRegular(st) {
			v.bytes += min(st.Size, st.Blocks*512) / max(int64(st.Nlink), 1)
		}
		return nil
	})
	return v, err
}

func (s *Source) addDirectory(ctx context.Context, dir string) error {
	reader, paths := newFileReader(), map[inode]string{}
	return visitAll(ctx, dir, func(f file) error {
		h, err := reader.headerOf(f)
		if err != nil {
			return err
		}
		if id := (inode{f.status.Dev, f.status.Ino}); f.status.Nlink > 1 && !isDirectory(&f.status) {
			h.SameAs, paths[id] = paths[id], f.path
		}
		return s.add(h, func(take blockFunc) error { return reader.eachBlock(ctx, f, take) })
	})
}
