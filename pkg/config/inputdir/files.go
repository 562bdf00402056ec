package inputdir

import (
	"os"
	"path/filepath"
)

// Files returns the paths of the files that kelp reads in a directory, sorted. It omits what cannot be
// listed: the reader of the directory reports that.
func (k Kind) Files(dir string) []string {
	if info, err := os.Lstat(dir); err == nil && !info.IsDir() && k.recursive {
		return nil // a link to a directory
	}
	entries, _ := os.ReadDir(dir)
	var files []string
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch {
		case e.IsDir() && k.recursive:
			files = append(files, k.Files(path)...)
		case !e.IsDir() && k.Reads(path):
			files = append(files, path)
		}
	}
	return files
}
