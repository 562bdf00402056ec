package images

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/pkg/archive/compression"
	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config/inputdir"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// retryDelay is the time between attempts to import an archive that has been valid.
const retryDelay = time.Minute

// archives imports the image archives that users have copied to a directory.
type archives struct {
	dir    string
	record string // the file in which known is stored
	known  map[string]imported
	broken map[string]imported  // reported once each
	retry  map[string]time.Time // when to import an archive again whose images did not come back
	failed map[string]error     // why the last import of an archive failed
	store  store
	now    func() time.Time
}

// imported describes an archive that has been imported, or failed to be.
type imported struct {
	Size     int64             `json:"size"`
	Modified time.Time         `json:"modified"`
	SHA256   string            `json:"sha256"`
	Images   map[string]string `json:"images"` // digest by reference
}

// read reads the record.
func (a *archives) read() error {
	a.known, a.broken = map[string]imported{}, map[string]imported{}
	a.retry = map[string]time.Time{}
	a.failed = map[string]error{}
	_, err := atomicfile.ReadJSON(a.record, &a.known)
	if err != nil {
		a.known = map[string]imported{}
	}
	return err
}

// scan imports new archives and unpins the images of removed ones. It returns true if another
// scan is needed, because an archive may be incomplete. It logs errors and continues.
func (a *archives) scan(ctx context.Context) (again bool) {
	files, err := a.list()
	if err != nil {
		log.G(ctx).WithError(err).WithField("path", a.dir).Warn("failed to list image archives")
		return false
	}
	before := maps.Clone(a.known)
	have, err := a.store.digests(ctx)
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to list images")
		return true
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		info := files[name]
		if age := a.now().Sub(info.ModTime()); age >= 0 && age < minAge {
			again = true
			continue
		}
		if ctx.Err() != nil {
			return false
		}
		a.importFile(ctx, name, info, have)
	}
	deleteMissing(a.known, files)
	deleteMissing(a.broken, files)
	deleteMissing(a.failed, files)
	a.report(ctx)
	if err := a.store.unpin(ctx, unreferenced(before, a.known)); err != nil {
		log.G(ctx).WithError(err).Warn("failed to unpin images of removed archives")
	}
	if err := a.write(before); err != nil {
		log.G(ctx).WithError(err).Warn("failed to record imported archives; importing them again at the next start")
	}
	return again
}

// report reports the archives whose last import failed.
func (a *archives) report(ctx context.Context) {
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(a.failed)) {
		path := filepath.Join(a.dir, name)
		problems = append(problems, health.Rejected(path, fmt.Errorf("import image archive %s: %w", path, a.failed[name])))
	}
	health.Report(ctx, health.InputRejected, errors.Join(problems...))
}

// list returns the archives in the directory by name.
func (a *archives) list() (map[string]fs.FileInfo, error) {
	entries, err := os.ReadDir(a.dir)
	if err != nil {
		return nil, err
	}
	files := map[string]fs.FileInfo{}
	for _, e := range entries {
		if !isArchive(e.Name()) {
			continue
		}
		// Stat follows links to archives in other directories.
		info, err := os.Stat(filepath.Join(a.dir, e.Name()))
		if err == nil && info.Mode().IsRegular() {
			files[e.Name()] = info
		}
	}
	return files, nil
}

func isArchive(name string) bool {
	if strings.HasPrefix(name, ".") { // temporary files, for example of rsync
		return false
	}
	return inputdir.Images.Reads(name)
}

// importFile imports an archive, unless its content has been imported.
func (a *archives) importFile(ctx context.Context, name string, info fs.FileInfo, have map[string]string) {
	now := imported{Size: info.Size(), Modified: info.ModTime()}
	last, known := a.known[name]
	wasValid := known && now.sameFile(last)
	if wasValid && last.inStore(have) {
		delete(a.failed, name)
		return
	}
	waits := a.now().Before(a.retry[name])
	if wasValid && waits {
		return
	}
	old, broken := a.broken[name]
	failedBefore := broken && now.sameFile(old)
	retryIsDue := !waits && isFaultOfDisk(a.failed[name])
	if failedBefore && !retryIsDue {
		return
	}
	started := time.Now()
	path := filepath.Join(a.dir, name)
	fresh, err := a.load(ctx, path, &now, have)
	if ctx.Err() != nil {
		return
	}
	logger := log.G(ctx).WithField("path", path)
	if err != nil {
		a.failed[name] = err
		a.retry[name] = a.now().Add(retryDelay)
	}
	if err != nil && wasValid { // the cause is on this machine, such as a full disk
		logger.WithError(err).WithField("retry", retryDelay).Error("failed to import removed images again")
		return
	}
	if err != nil {
		a.broken[name] = now
		delete(a.known, name)
		logger.WithError(err).Error("failed to import image archive")
		return
	}
	delete(a.broken, name)
	delete(a.failed, name)
	delete(a.retry, name)
	a.known[name] = now
	if fresh {
		logger.WithField("name", strings.Join(slices.Sorted(maps.Keys(now.Images)), " ")).
			WithField("duration", time.Since(started).Round(time.Millisecond)).Info("imported image archive")
	}
}

func isFaultOfDisk(err error) bool { return err != nil && health.DiskFault(err.Error()) != "" }

// load imports an archive and sets its hash and images. It returns false if an archive with the
// same content has been imported, and its images are still in the store.
func (a *archives) load(ctx context.Context, path string, now *imported, have map[string]string) (bool, error) {
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return false, err
	}
	now.SHA256 = hex.EncodeToString(h.Sum(nil))
	for _, old := range a.known {
		if old.SHA256 == now.SHA256 && old.inStore(have) {
			now.Images = old.Images
			return false, nil
		}
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return false, err
	}
	stream, err := compression.DecompressStream(f)
	if err != nil {
		return false, fmt.Errorf("decompress: %w", err)
	}
	defer stream.Close()
	if now.Images, err = a.store.load(ctx, stream); err != nil {
		return false, err
	}
	if len(now.Images) == 0 {
		return false, errors.New("archive contains no named image: save it by name and tag, for example example.org/app:v1")
	}
	for ref, digest := range now.Images {
		have[ref] = digest
		if err := a.store.unpack(ctx, ref); err != nil {
			return true, err
		}
	}
	return true, nil
}

func (i imported) sameFile(old imported) bool {
	return i.Size == old.Size && i.Modified.Equal(old.Modified)
}

// inStore reports whether the store still has the names of the archive's images. A later
// archive or pull may have given them to other images.
func (i imported) inStore(have map[string]string) bool {
	for ref := range i.Images {
		if _, ok := have[ref]; !ok {
			return false
		}
	}
	return true
}

// unreferenced returns the images that archives contained before, and none contains now.
func unreferenced(before, now map[string]imported) []string {
	gone := map[string]bool{}
	for _, archive := range before {
		for ref := range archive.Images {
			gone[ref] = true
		}
	}
	for _, archive := range now {
		for ref := range archive.Images {
			delete(gone, ref)
		}
	}
	return slices.Sorted(maps.Keys(gone))
}

func deleteMissing[V any](known map[string]V, files map[string]fs.FileInfo) {
	maps.DeleteFunc(known, func(name string, _ V) bool {
		_, ok := files[name]
		return !ok
	})
}

// write writes the record, if it has changed.
func (a *archives) write(before map[string]imported) error {
	if maps.EqualFunc(a.known, before, func(x, y imported) bool {
		return x.sameFile(y) && x.SHA256 == y.SHA256 && maps.Equal(x.Images, y.Images)
	}) {
		return nil
	}
	if err := atomicfile.MkdirAll(filepath.Dir(a.record), 0o700); err != nil {
		return fmt.Errorf("record imported archives: %w", err)
	}
	return atomicfile.WriteJSON(a.record, a.known)
}
