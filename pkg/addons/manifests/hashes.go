package manifests

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// stampPrecision is the coarsest precision of file times. Within it, a file can change again and keep
// its time.
const stampPrecision = 2 * time.Second

// errChanged is returned for a file that has changed since its hash was computed.
var errChanged = errors.New("a manifest has changed while it was read")

// hashes computes the hashes of files. It reads only those that have changed since the last scan.
type hashes struct {
	now        func() time.Time
	last, next map[string]hashed // by path, of the last and the current scan
}

type hashed struct {
	info fs.FileInfo
	hash string
}

func newHashes() *hashes { return &hashes{now: time.Now} }

// startScan forgets the files that the last scan did not find.
func (h *hashes) startScan() { h.last, h.next = h.next, make(map[string]hashed, len(h.next)) }

// of returns the hash of a regular file.
func (h *hashes) of(path string, info fs.FileInfo) (string, error) {
	if last, found := h.last[path]; found && unchanged(last.info, info) {
		h.next[path] = last
		return last.hash, nil
	}
	settled := h.now().Sub(changeTime(info)) > stampPrecision
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, io.LimitReader(f, maxFile)); err != nil {
		return "", err
	}
	hash := hex.EncodeToString(sum.Sum(nil))
	if settled {
		h.next[path] = hashed{info, hash}
	}
	return hash, nil
}

// content returns the content of a file if it still has a hash, or else errChanged. The next scan then
// reads the file, and reports why that fails. The error is errWriting if the file may not be complete.
func (h *hashes) content(path, hash string, size int64) ([]byte, error) {
	if f, err := os.Open(path); err == nil {
		defer f.Close()
		if hasWriter(f) {
			return nil, fmt.Errorf("%s: %w", filepath.Base(path), errWriting)
		}
		// Some file systems report no size.
		data := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
		_, _ = data.ReadFrom(io.LimitReader(f, maxFile)) // the hash shows whether it is complete
		if hashOf(data.Bytes()) == hash {
			return data.Bytes(), nil
		}
	}
	delete(h.next, path)
	return nil, fmt.Errorf("%s: %w", path, errChanged)
}

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// unchanged also compares the time of the last status change, which cp -p and rsync cannot set.
func unchanged(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime()) && changeTime(a).Equal(changeTime(b))
}

func changeTime(info fs.FileInfo) time.Time {
	return time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
}
