package images

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/distribution/reference"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// packagedWait is how long a pod waits for the embedded images.
const packagedWait = time.Minute

// progress says how far the import of archives is.
type progress struct {
	// handled has the archives that were imported or rejected, by name.
	handled map[string]imported
	// scanned is set once they were compared with the store.
	scanned bool
}

func (p *progress) has(ref string) bool {
	for _, archive := range p.handled {
		if archive.Images[ref] != "" {
			return true
		}
	}
	return false
}

func (i *Importer) publish(a *archives, scanned bool) {
	handled := maps.Clone(a.known)
	maps.Copy(handled, a.broken)
	i.progress.Store(&progress{handled: handled, scanned: scanned})
}

// AwaitPackaged returns when the embedded images are imported, or their import has failed or hangs.
func (i *Importer) AwaitPackaged(ctx context.Context) {
	_ = poll.Until(ctx, packagedWait, func(context.Context) error { // then the pod reports what it lacks
		if i.progress.Load() == nil && !i.stopped.Load() {
			return errors.New("importing packaged images")
		}
		return nil
	})
}

// Pending reports whether an import that is due may bring an image, or may replace it if it is present.
// The names in an archive are known only afterwards.
func (i *Importer) Pending(ref string, present bool) bool {
	p := i.progress.Load()
	named, err := reference.ParseDockerRef(ref)
	switch {
	case err != nil || i.stopped.Load():
		return false
	case p == nil:
		return !present
	case present && !p.has(named.String()): // such a container must not depend on the disks of archives
		return false
	}
	files, _ := (&archives{dir: i.dir}).list() // a scan imports nothing then
	for name, info := range files {
		last := p.handled[name]
		hasChanged := !last.sameFile(imported{Size: info.Size(), Modified: info.ModTime()})
		hadIt := last.Images[named.String()] != ""
		switch {
		case hasChanged && !present, hasChanged && hadIt:
			return true
		case hadIt && !present: // it was removed, and comes back
			return true
		}
	}
	return !present && !p.scanned
}
