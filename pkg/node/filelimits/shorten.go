package filelimits

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// file is a regular file that matches a rule.
type file struct {
	path string
	stat unix.Stat_t
}

// apply enforces the rule, and returns the files that it has shortened.
func (r rule) apply() (shortened []string, err error) {
	var failed []error
	seen := map[string]int{}
	for _, f := range r.newestFirst() {
		dir := filepath.Dir(f.path)
		seen[dir]++
		var err error
		switch {
		case r.files > 0 && seen[dir] > r.files:
			err = os.Remove(f.path)
		case f.stat.Blocks*512 > r.limit: // a writer that keeps its offset leaves a hole, which takes no space
			err = r.shorten(f)
			if err == nil {
				shortened = append(shortened, f.path)
			}
		}
		if !errors.Is(err, fs.ErrNotExist) {
			failed = append(failed, err)
		}
	}
	return shortened, errors.Join(failed...)
}

// newestFirst sorts by the time of the last change, which a pod cannot set back.
func (r rule) newestFirst() (list []file) {
	names, _ := fs.Glob(os.DirFS(r.dir), r.pattern) // it fails only for a malformed pattern
	for _, name := range names {
		f := file{path: filepath.Join(r.dir, name)}
		err := unix.Lstat(f.path, &f.stat)
		if err == nil && f.stat.Mode&unix.S_IFMT == unix.S_IFREG {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b file) int { return cmp.Compare(b.stat.Ctim.Nano(), a.stat.Ctim.Nano()) })
	return list
}

// shorten changes a file in place, because its writer has it open or mounted.
func (r rule) shorten(found file) error {
	f, err := os.OpenFile(found.path, os.O_RDWR|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if size <= r.limit {
		return f.Truncate(size) // frees the blocks that were allocated beyond its end
	}
	if r.tail == 0 {
		return f.Truncate(r.head)
	}
	// The copy includes what is appended meanwhile. On a full disk it can fail, and the file must still shrink.
	kept, err := io.Copy(io.NewOffsetWriter(f, 0), io.NewSectionReader(f, size-r.tail, 2*r.tail))
	return errors.Join(err, f.Truncate(kept))
}
