package images

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/watch"
)

const (
	// scanDelay is the time between a change and the scan.
	scanDelay = time.Second
	// minAge is how old an archive must be: a newer one may still be being copied.
	minAge = scanDelay / 2
	// checkInterval is the time between two checks for images that were removed from containerd.
	checkInterval = 15 * time.Second
)

// watch imports the archives in the directory, at the start and after each change. It also
// imports images again that were removed.
func (i *Importer) watch(ctx context.Context, s store) error {
	if err := atomicfile.MkdirAll(i.dir, 0o755); err != nil {
		return fmt.Errorf("create images directory: %w", err)
	}
	// While a large file is being written, the directory changes all the time.
	w, err := watch.New(watch.Options{Settle: scanDelay, MaxDelay: scanDelay})
	if err != nil {
		return fmt.Errorf("watch images directory: %w", err)
	}
	defer w.Close()
	if err := w.Add(i.dir); err != nil {
		return fmt.Errorf("watch images directory %s: %w", i.dir, err)
	}
	a := &archives{dir: i.dir, record: i.record, store: s, now: time.Now}
	if err := a.read(); err != nil {
		log.G(ctx).WithError(err).WithField("path", i.record).Warn("failed to read record of imported archives; importing all of them again")
	}
	i.publish(a, false)
	if i.scan(ctx, a) {
		w.Schedule()
	}
	check := time.NewTicker(i.interval)
	defer check.Stop()
	for {
		switch changed := w.Wait(ctx, check.C, nil); {
		case ctx.Err() != nil:
			return nil
		case !changed:
			i.restoreEmbedded(ctx, s)
			w.Schedule()
		case i.scan(ctx, a):
			w.Schedule()
		}
	}
}

func (i *Importer) scan(ctx context.Context, a *archives) (again bool) {
	again = a.scan(ctx)
	i.publish(a, true)
	return again
}
