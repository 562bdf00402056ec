package images

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/images/imageref"
)

func removeAll(t *testing.T, s *realStore) {
	t.Helper()
	have, err := s.digests(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	for ref := range have {
		if err := s.client.ImageService().Delete(testContext(t), ref); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRemovedImagesComeBack(t *testing.T) {
	t.Parallel()
	const own = "example.test/shop:1"
	s := newStore(t)
	a := newArchives(t, s)
	data, _ := makeArchive(t, own, "1")
	drop(t, a, "shop.tar", data)
	i := &Importer{dir: a.dir, record: filepath.Join(t.TempDir(), "record"), embedded: makeEmbedded(t), interval: 10 * time.Millisecond, connect: func(context.Context) (store, error) { return s, nil }}
	ctx, cancel := context.WithCancel(testContext(t))
	done := make(chan error, 1)
	go func() { done <- i.Run(ctx) }()
	complete := func(ctx context.Context) error {
		have, err := s.digests(ctx)
		for _, ref := range append([]string{own}, Names...) {
			if have[ref] == "" {
				err = errors.Join(err, fmt.Errorf("%s is missing", ref))
			}
		}
		return err
	}
	for range 2 {
		if err := poll.Until(ctx, time.Minute, complete); err != nil {
			t.Error(err)
		}
		removeAll(t, s)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// fullStore is a store on a full disk.
type fullStore struct{ store }

func (fullStore) load(context.Context, io.Reader) (map[string]string, error) {
	return nil, errors.New("no space left on device")
}

func TestImportOfRemovedImagesIsRetried(t *testing.T) {
	t.Parallel()
	ctx, s := testContext(t), newStore(t)
	a := newArchives(t, s)
	data, _ := makeArchive(t, "example.test/shop:1", "1")
	drop(t, a, "shop.tar", data)
	a.scan(ctx)
	removeAll(t, s)
	a.store = fullStore{s}
	a.scan(ctx)
	i := &Importer{embedded: makeEmbedded(t)}
	i.ready.Set(nil)
	if i.restoreEmbedded(ctx, a.store); i.Ready(ctx) == nil {
		t.Error("the component is ready without the packaged images")
	}

	later := a.now().Add(retryDelay)
	a.store, a.now = s, func() time.Time { return later }
	a.scan(ctx)
	i.restoreEmbedded(ctx, s)
	wantImages(t, s, "example.test/shop:1", imageref.Pause)
	if err := i.Ready(ctx); err != nil {
		t.Error(err)
	}
}
