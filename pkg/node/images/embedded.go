package images

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"
)

//go:embed embedded
var embedded embed.FS

// ErrMissing is returned if the binary was built without the images.
var ErrMissing = errors.New("not embedded in this binary: build it with make build, not with go build")

// unpackCount is how many of Names are unpacked after the import: the pause image and CoreDNS,
// for which others wait. containerd unpacks the others when a pod needs them.
const unpackCount = 2

// maxParallel limits concurrent imports, because the API server starts at the same time.
const maxParallel = 2

// entry describes an embedded image. scripts/mkimage writes it.
type entry struct {
	Ref     string `json:"ref"`
	Digest  string `json:"digest"` // of its manifest
	archive string // the file's name
}

// readEntries returns the embedded images in the order of Names.
func readEntries(src fs.FS) ([]entry, error) {
	entries := make([]entry, len(Names))
	for i, ref := range Names {
		name, _, _ := strings.Cut(path.Base(ref), ":")
		data, err := fs.ReadFile(src, name+".json")
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("image %s: %w", ref, ErrMissing)
		}
		if err != nil {
			return nil, fmt.Errorf("read embedded image %s: %w", ref, err)
		}
		e := entry{archive: name + ".tar"}
		if err := json.Unmarshal(data, &e); err != nil {
			return nil, fmt.Errorf("read embedded image %s: %w", ref, err)
		}
		if e.Ref != ref {
			return nil, fmt.Errorf("embedded image is %s instead of %s: run make build", e.Ref, ref)
		}
		entries[i] = e
	}
	return entries, nil
}

// importEmbedded imports the embedded images that are missing in the store.
func (i *Importer) importEmbedded(ctx context.Context, s store) error {
	started := time.Now()
	entries, err := readEntries(i.embedded)
	if err != nil {
		return err
	}
	have, err := s.digests(ctx)
	if err != nil {
		return err
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(maxParallel)
	imported := 0
	for n, e := range entries {
		if have[e.Ref] == e.Digest {
			continue
		}
		imported++
		group.Go(func() error { return i.importEntry(groupCtx, s, e, n < unpackCount) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if imported > 0 {
		log.G(ctx).WithField("count", imported).WithField("duration", time.Since(started).Round(time.Millisecond)).Info("imported packaged images")
	}
	return s.unpin(ctx, outdated(have))
}

// restoreEmbedded imports the embedded images again if one of them was removed. It does not look at
// digests: an archive of the user may have replaced an image.
func (i *Importer) restoreEmbedded(ctx context.Context, s store) {
	have, err := s.digests(ctx)
	if err != nil {
		return // the component containerd reports that
	}
	if slices.ContainsFunc(Names, func(ref string) bool { return have[ref] == "" }) {
		err = i.importEmbedded(ctx, s)
	}
	i.ready.Set(err)
}

// outdated returns the packaged images of other versions of kelp.
func outdated(have map[string]string) []string {
	var old []string
	for ref := range have {
		if strings.HasPrefix(ref, "kelp.local/") && !slices.Contains(Names, ref) {
			old = append(old, ref)
		}
	}
	return old
}

func (i *Importer) importEntry(ctx context.Context, s store, e entry, unpack bool) error {
	f, err := i.embedded.Open(e.archive)
	if err != nil {
		return fmt.Errorf("open embedded image %s: %w", e.Ref, err)
	}
	defer f.Close()
	images, err := s.load(ctx, f)
	if err != nil {
		return fmt.Errorf("import embedded image %s: %w", e.Ref, err)
	}
	if images[e.Ref] != e.Digest {
		return fmt.Errorf("import embedded image %s: archive contains %v: the kelp binary is corrupt", e.Ref, images)
	}
	if unpack {
		return s.unpack(ctx, e.Ref)
	}
	return nil
}
