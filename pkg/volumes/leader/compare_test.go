package leader

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
)

// beforeJobs calls a function before a node gets a job, which it may change. No leader may run yet.
func (w *world) beforeJobs(before func(node string, j *job.Job)) {
	send := w.Jobs.Send
	w.Jobs.Send = func(ctx context.Context, method, path string) (string, error) {
		base, query, starts := strings.Cut(path, "?")
		if !starts {
			return send(ctx, method, path)
		}
		var j job.Job
		values, err := url.ParseQuery(query)
		if err := errors.Join(err, json.Unmarshal([]byte(values.Get(job.Query)), &j)); err != nil {
			return "", err
		}
		node, _, _ := strings.Cut(strings.TrimPrefix(base, job.ServerPath), "/")
		before(node, &j)
		text, err := json.Marshal(j)
		if err != nil {
			return "", err
		}
		return send(ctx, method, base+"?"+url.Values{job.Query: {string(text)}}.Encode())
	}
}

// stagedFile returns the path of a file in the staged directory on a node, or "".
func (w *world) stagedFile(node, name string) string {
	found, _ := filepath.Glob(w.machines[node].Paths.LocalStorage + "/.staging-*/new/*/" + name)
	return strings.Join(found, "")
}

// forbidStop fails the test if a pod is deleted.
func (w *world) forbidStop() {
	must(w.t, w.api.Tracker().Add(runningPod("db", "agent", nil, "data")))
	w.api.PrependReactor("delete", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
		w.t.Error("the pod was deleted")
		return false, nil, nil
	})
}

func TestMoveCopiesAgainAfterDifference(t *testing.T) {
	w := newWorld(t)
	w.provision("data", "agent", "right")
	var afresh atomic.Int32
	w.beforeJobs(func(node string, j *job.Job) {
		if j.Afresh {
			afresh.Add(1)
		}
		if j.Digest != nil && j.Digest.Staged && afresh.Load() == 0 {
			w.write(filepath.Dir(w.stagedFile(node, "file")), "wrong")
		}
	})
	w.lead(fencing.Epoch{})
	must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
	w.expect("data", "server", "right")
	if afresh.Load() != 2 {
		t.Errorf("%d jobs have started from scratch, want a backup and a stage", afresh.Load())
	}
}

func TestMoveFailsIfCopyKeepsDiffering(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "only copy")
	must(t, os.Mkdir(dir+"/many", 0o700), w.api.Tracker().Add(runningPod("db", "agent", nil, "data")))
	for i := range 1000 { // so that each part of the digest has several
		must(t, os.WriteFile(fmt.Sprint(dir, "/many/", i), nil, 0o600))
	}
	want := inventory(t, dir)
	w.beforeJobs(func(node string, j *job.Job) {
		if j.Digest != nil && j.Digest.Staged {
			_ = os.Remove(w.stagedFile(node, "many/617")) // it is gone at the next job
		}
	})
	w.lead(fencing.Epoch{})
	expectError(t, w.Move(t.Context(), "shop/data", "server", nil).Err, `the copy on node server differs from its source on node agent at "many/617"`)
	expectInventory(t, w.expect("data", "agent", "only copy"), want)
	expectFiles(t, w.machines["server"].Paths.LocalStorage+"/*", 0)
	_, err := w.api.CoreV1().Pods("shop").Get(t.Context(), "db", metav1.GetOptions{})
	must(t, err)
}

func TestRestoreFailsIfStagedFileIsDamaged(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "first")
	w.forbidStop()
	w.lead(fencing.Epoch{})
	// Without a cache, restic asks for the directories again after it has written the files.
	must(t, os.WriteFile(w.machines["agent"].Paths.VolumeCache, nil, 0o600))
	w.backUp("first", 1)
	w.write(dir, "second")
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		staged := w.stagedFile("agent", "file")
		if content, _ := os.ReadFile(staged); string(content) == "first" {
			w.write(filepath.Dir(staged), "wrong")
		}
		next.ServeHTTP(res, req)
	})
	expectError(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err, "Unexpected content")
	w.expect("data", "agent", "second")
}

func TestLinkTargetThatIsNotUTF8IsKeptOrReported(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "first")
	must(t, os.Symlink("caf\xe9", dir+"/latin"))
	want := inventory(t, dir)
	w.lead(fencing.Epoch{})
	w.linkProgram("agent", "restic", restictest.Oldest(t)) // earlier releases have used that of the host
	w.backUp("first", 1)
	w.useRealInit("agent")
	must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
	expectInventory(t, w.expect("data", "server", "first"), want)

	restored := w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", To: "shop/copy"}, nil)
	if restored.Err != nil || !strings.Contains(restored.Note, `check the target of link "latin"`) {
		t.Errorf("the restore of a changed link has ended as %+v", restored)
	}
}
