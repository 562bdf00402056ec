package volumes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/kelp-project/kelp/pkg/host/fencing"
)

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
		_, sizeErr := files.size(t.Context(), configFile)
		_, getErr := files.get(t.Context(), configFile, 0, -1)
		for _, err := range []error{sizeErr, getErr} {
			if err == nil || errors.Is(err, fs.ErrNotExist) != c.missing {
				t.Errorf("%s: the error is %v", name, err)
			}
		}
		if err := files.remove(t.Context(), configFile); (err == nil) != c.missing {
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
	_, err := stores.of(t.Context(), Location{Path: "s3://backups"}, "r", accessRead)
	if status := statusOf(err); err == nil || status != http.StatusInternalServerError {
		t.Errorf("%v has the status %d", err, status)
	}
}

// onlyRepository returns the record of the only repository.
func (w *world) onlyRepository() repository {
	w.t.Helper()
	all, err := w.Repositories.List(w.t.Context())
	if err != nil || len(all) != 1 {
		w.t.Fatalf("the repositories are %+v, %v", all, err)
	}
	for _, r := range all {
		return r
	}
	return repository{}
}

func TestCheckThatCouldNotFinishMarksNothing(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "first")
	w.backUp("first", 1)
	verify := func() string {
		found, err := w.Verify(t.Context(), nil, nil)
		must(t, err)
		return found[0].Problem
	}

	program, err := exec.LookPath("restic")
	bin := w.machines["server"].paths.Bin
	script := "#!/bin/sh\ncase \"$*\" in *read-data*) kill -KILL $$;; esac\nexec " + program + " \"$@\"\n"
	must(t, err, os.MkdirAll(bin, 0o700), exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod 700 "$0"`, bin+"/restic", script).Run())
	if reported, stored := verify(), w.onlyRepository().Problem; !strings.Contains(reported, "killed") || stored != "" {
		t.Errorf("a killed check reports %q and stores %q", reported, stored)
	}

	// Earlier versions have stored such errors.
	must(t, os.Remove(bin+"/restic"), w.Repositories.Change(t.Context(), w.onlyRepository(), func(r *repository) { r.Problem = "restic check: signal: killed" }))
	if reported, stored := verify(), w.onlyRepository().Problem; reported != "" || stored != "" {
		t.Errorf("a good check reports %q and leaves %q", reported, stored)
	}
}

func TestRepositoryIsPrunedWhenItsDiskIsBack(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "first")
	w.backUp("first", 1)
	w.backUp("second", 1)
	away := w.dir.Path + "-unmounted"
	must(t, os.Rename(w.dir.Path, away))
	_, err := w.Verify(t.Context(), nil, nil)
	must(t, err, os.Rename(away, w.dir.Path))
	if w.onlyRepository().Problem == "" {
		t.Error("the missing repository has no problem")
	}
	must(t, w.Forget(t.Context(), "first"))
	w.settle()
	expectFiles(t, w.dir.Path+"/volumes/*/snapshots/*", 1)
	if problem := w.onlyRepository().Problem; problem != "" {
		t.Errorf("the repository still has the problem %q", problem)
	}
}
