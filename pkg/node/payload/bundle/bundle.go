package bundle

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
)

// File is one program of a set.
type File struct {
	Name   string `json:"name"` // slash-separated, relative: runc, cni/bridge
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// Set is a list of programs that are embedded in one archive.
type Set struct {
	Name  string `json:"name"`
	Files []File `json:"files"` // sorted by name
	// Links are further names of programs, which run as the name that they are called by.
	Links map[string]string `json:"links,omitempty"`
}

// ErrMissing is returned if the binary was built without the set.
var ErrMissing = errors.New("not embedded in this binary")

// Version returns a short hash of all programs.
func (s Set) Version() string {
	h := sha256.New()
	for _, f := range s.Files {
		fmt.Fprintf(h, "%s %d %s\n", f.Name, f.Size, f.SHA256)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Links)) {
		fmt.Fprintf(h, "%s %s\n", name, s.Links[name])
	}
	return hex.EncodeToString(h.Sum(nil))[:16]
}

// Size returns the size of all programs in bytes.
func (s Set) Size() int64 {
	var sum int64
	for _, f := range s.Files {
		sum += f.Size
	}
	return sum
}

// Read returns a set from a directory. The error wraps ErrMissing if there is none of this name.
func Read(src fs.FS, name string) (Set, error) {
	data, err := fs.ReadFile(src, name+".json")
	if errors.Is(err, fs.ErrNotExist) {
		return Set{}, fmt.Errorf("helper programs %q: %w", name, ErrMissing)
	}
	if err != nil {
		return Set{}, fmt.Errorf("read list of helper programs: %w", err)
	}
	var s Set
	if err := json.Unmarshal(data, &s); err != nil {
		return Set{}, fmt.Errorf("read list of helper programs %s.json: %w", name, err)
	}
	return s, nil
}

// Open returns the compressed archive of a set.
func Open(src fs.FS, name string) (io.ReadCloser, error) {
	f, err := src.Open(name + ".tar.zst")
	if err != nil {
		return nil, fmt.Errorf("open archive of helper programs: %w", err)
	}
	return f, nil
}
