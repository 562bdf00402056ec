package release

import (
	"bytes"
	"crypto/rand"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/addons/helm/charttest"
)

// sent returns a request as Serve gets it.
func sent(t *testing.T, r Request) Request {
	t.Helper()
	in, err := r.Encode()
	if err != nil {
		t.Fatal(err)
	}
	got, err := decodeRequest(in)
	if err != nil || got.Name != r.Name {
		t.Fatalf("got request %q and %v, want %q", got.Name, err, r.Name)
	}
	return got
}

func TestOnlyWholeArchivesAreLoaded(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for range 1000 {
		text.WriteString(rand.Text())
	}
	archive, err := charttest.Archive("web", "1.0.0", map[string]string{"templates/a.txt": text.String(), "templates/b.txt": "last"})
	if err != nil {
		t.Fatal(err)
	}
	for how, source := range map[string]Source{"in the request": {Archive: archive}, "after it": {Stream: bytes.NewReader(archive)}} {
		loaded, err := sent(t, Request{Name: "web", Chart: source}).Chart.load(t.Context())
		if err != nil || len(loaded.Templates) != 2 {
			t.Errorf("archive %s: %v", how, err)
		}
	}
	for size := 0; size < len(archive)-100; size += 97 {
		source := Source{Stream: bytes.NewReader(archive[:size])}
		if _, err := sent(t, Request{Name: "web", Chart: source}).Chart.load(t.Context()); err == nil || !strings.Contains(err.Error(), "read chart archive") {
			t.Errorf("first %d of %d bytes: %v", size, len(archive), err)
		}
	}
}
