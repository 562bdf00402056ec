package repository

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
)

func TestDrillOnlyReadsTheBackupsOfTheOriginal(t *testing.T) {
	t.Parallel()
	ctx, shared, own := t.Context(), Location{Path: t.TempDir()}, Location{Path: t.TempDir()}
	original, err := NewStores(nil).Open(ctx, shared, "repo", AccessDelete)
	must(t, err)
	must(t, original.Put(ctx, "config", strings.NewReader("key"), 3))

	stores := NewStores(nil)
	stores.WriteOnlyTo(own.Path)
	files, err := stores.Open(ctx, shared, "repo", AccessDelete)
	must(t, err)
	for _, err := range []error{files.Put(ctx, "config", strings.NewReader("x"), 1), files.Remove(ctx, "config"), files.Destroy(ctx)} {
		if !errors.Is(err, errReadOnly) {
			t.Errorf("a change returned %v", err)
		}
	}
	if size, err := files.Size(ctx, "config"); size != 3 || err != nil {
		t.Errorf("the file has %d bytes: %v", size, err)
	}
	files, err = stores.Open(ctx, own, "repo", AccessDelete)
	must(t, err)
	must(t, files.Put(ctx, "config", strings.NewReader("x"), 1))
}

func TestObjectIsMissingOnlyIfListingConfirmsIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		listing string // "" for status 404
		missing bool
	}{
		"the proxy has no store":  {"", false},
		"the store is back":       {"<Contents><Key>volumes/r/config</Key></Contents>", false},
		"the object is not there": {"<Contents><Key>volumes/r/config.old</Key></Contents>", true},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if c.listing == "" || !r.URL.Query().Has("list-type") {
				http.NotFound(w, r)
				return
			}
			fmt.Fprint(w, "<ListBucketResult>", c.listing, "</ListBucketResult>")
		}))
		t.Cleanup(server.Close)
		client, err := minio.New(server.Listener.Addr().String(), &minio.Options{Region: "us-east-1"})
		must(t, err)
		files := objects{client: client, bucket: "backups", prefix: "volumes/r/"}
		_, sizeErr := files.Size(t.Context(), configFile)
		_, getErr := files.Get(t.Context(), configFile, 0, -1)
		for _, err := range []error{sizeErr, getErr} {
			if err == nil || errors.Is(err, fs.ErrNotExist) != c.missing {
				t.Errorf("%s: the error is %v", name, err)
			}
		}
		if err := files.Remove(t.Context(), configFile); (err == nil) != c.missing {
			t.Errorf("%s: the removal returns %v", name, err)
		}
	}
}

func TestMissingCredentialsAreNoMissingRepository(t *testing.T) {
	t.Parallel()
	stores := NewStores(func(context.Context) (Bucket, error) {
		_, err := os.ReadFile(t.TempDir() + "/credentials")
		return Bucket{}, err
	})
	_, err := stores.Open(t.Context(), Location{Path: "s3://backups"}, "r", AccessRead)
	if status := statusOf(err); err == nil || status != http.StatusInternalServerError {
		t.Errorf("%v has the status %d", err, status)
	}
}

// An index that arrives during the next prune would list data that the prune deletes.
func TestUploadIsDroppedIfGrantEndsMeanwhile(t *testing.T) {
	t.Parallel()
	files := directory{path: t.TempDir(), mayFill: true}
	s := session{files: files, access: AccessCreate, valid: func() error { return errNotGranted }}
	req, err := http.NewRequest(http.MethodPost, "/", strings.NewReader("content"))
	must(t, err)
	expectError(t, s.write(req, configFile, "", AccessCreate), errNotGranted.Error())
	expectFiles(t, files.path+"/*", 0)
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// expectFiles checks how many files match a pattern.
func expectFiles(t *testing.T, pattern string, want int) {
	t.Helper()
	if found, _ := filepath.Glob(pattern); len(found) != want {
		t.Errorf("%s matches %v, want %d files", pattern, found, want)
	}
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want one with %q", err, text)
	}
}
