package store

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
)

// holdImages makes the bucket wait with each blob of an image until release is called.
func (s *backedUp) holdImages() (held <-chan struct{}, release func()) {
	arrived := make(chan struct{})
	released := make(chan struct{})
	announce := sync.OnceFunc(func() { close(arrived) })
	web := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/"+imagesDir+"/") {
			announce()
			<-released
		}
		s.ServeHTTP(w, r)
	}))
	release = sync.OnceFunc(func() { close(released) })
	s.Cleanup(web.Close)
	s.Cleanup(release)
	s.cfg.S3.Endpoint = web.URL
	return arrived, release
}

func TestSnapshotsReachTheBucketBeforeTheirImages(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	s.importImage("layer")
	first := s.save()
	held, release := s.holdImages()
	b, err := OpenBucket(t.Context(), s.cfg.S3, noAPI)
	s.must(err)
	snapshot, err := backup.Keyring{Paths: s.cfg.Paths()}.Open(first.Location)
	s.must(err)
	catalog, err := backup.ImagesOf(snapshot)
	s.must(err)
	expectLacking := func(want int) {
		t.Helper()
		if names, err := b.LackingImages(t.Context(), s.cfg.Paths(), catalog.Images); err != nil || len(names) != want {
			t.Errorf("the bucket lacks %q, want %d images: %v", names, want, err)
		}
	}
	expectNewest := func(want string) {
		t.Helper()
		s.must(poll.Until(t.Context(), time.Minute, func(ctx context.Context) error {
			if got, err := b.newest(ctx, ""); got != want {
				return fmt.Errorf("a recovery finds %q, want %s: %v", got, want, err)
			}
			return nil
		}))
	}

	stepped := make(chan error, 1)
	go func() {
		_, err := s.uploader.Step(t.Context(), OwnerOf(s.cfg))
		stepped <- err
	}()
	<-held
	expectNewest(first.Name)
	expectLacking(1)
	second := s.save()
	expectNewest(second.Name)

	release()
	s.must(<-stepped)
	s.after(0)
	expectLacking(0)
	for _, name := range []string{first.Name, second.Name} {
		if e := s.uploader.Dir.entry(name); e.Uploaded == "" || e.AwaitsImages || e.ImagesError() != nil {
			t.Errorf("after the upload: %+v", e)
		}
	}
}

func TestUploadReportsItsBytes(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	s.importImage(strings.Repeat("layer", 100_000))
	b, err := OpenBucket(t.Context(), s.cfg.S3, noAPI)
	s.must(err)
	var mu sync.Mutex
	var last progress.Update
	_, err = OwnerOf(s.cfg).Upload(t.Context(), b, s.save().Name, false, func(u progress.Update) {
		mu.Lock()
		defer mu.Unlock()
		last = u
	})
	if err != nil || last.Step != "Uploading imported images" || last.Done != last.Total || last.Total < 500_000 {
		t.Errorf("the last update is %+v: %v", last, err)
	}
}
