package leader

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// duringPasses calls do at each request of restic, with the number of passes that have read all files.
func (w *world) duringPasses(do func(read int32)) {
	var read atomic.Int32
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		if req.Method == http.MethodPost && strings.Contains(req.URL.Path, "/snapshots/") {
			read.Add(1)
		}
		do(read.Load())
		next.ServeHTTP(res, req)
	})
}

// changeAfterFirstPass changes the file of a volume once, before the first pass ends.
func (w *world) changeAfterFirstPass(dir string) {
	var done atomic.Bool
	w.duringPasses(func(read int32) {
		if read == 1 && !done.Swap(true) {
			w.write(dir, "new")
		}
	})
}

var patientPod = map[string]string{hook.FreezeTimeoutAnnotation: "10m"}

func TestVolumesOfPodAreFromMomentOfFreeze(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	data, log := w.provision("data", "agent", "old"), w.provision("log", "agent", "old")
	must(t, os.WriteFile(data+"/cold", []byte("cold"), 0o600), w.api.Tracker().Add(runningPod("db", "agent", patientPod, "data", "log")))
	control := addCgroup(t, w.machines["agent"])
	must(t, os.WriteFile(control, []byte("untouched"), 0o600))
	w.backUp("quiet", 2)
	expectContent(t, control, "untouched")

	w.duringPasses(func(read int32) {
		if state, _ := os.ReadFile(control); string(state) != "untouched" {
			expectContent(t, control, "0") // the pod does not wait for restic
			w.write(log, "after the thaw")
			must(t, os.WriteFile(data+"/cold", []byte("late"), 0o600), os.WriteFile(data+"/journal", nil, 0o600))
		} else if read == 2 {
			w.write(data, "new")
			w.write(log, "new")
			must(t, os.WriteFile(data+"/raw\xff", []byte("name"), 0o600))
		}
	})
	w.backUp("busy", 2)
	w.setIntercept(nil)
	expectFiles(t, filepath.Dir(data)+"/.shadows/*", 0)
	must(t, w.Operations.Submit(t.Context(), operation.New(operation.Prune)))
	w.settle()
	for _, claim := range []string{"data", "log"} {
		r := w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/" + claim}, nil)
		if r.Err != nil || r.Backup.Method != "freeze" || strings.Contains(r.Note, "consistent") {
			t.Fatalf("the restore of %s: %+v", claim, r)
		}
		w.expect(claim, "agent", "new")
		expectFiles(t, w.dir.Path+"/volumes/*/snapshots/"+r.Backup.Base+"*", 1) // the parent of the next backup
	}
	expectContent(t, data+"/cold", "cold")
	expectFiles(t, data+"/journal", 0)
}

func TestResticReadsFrozenVolumeIfNodeCannotCopyIt(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "old")
	addCgroup(t, w.machines["agent"])
	w.backUp("idle", 1) // the worker has started
	must(t, w.api.Tracker().Add(runningPod("db", "agent", patientPod, "data")), os.WriteFile(filepath.Dir(dir)+"/.shadows", nil, 0o600))
	w.changeAfterFirstPass(dir)
	w.backUp("busy", 1)
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "new")
}

func TestBackupWithoutFreezeIsKeptAndCalledNotConsistent(t *testing.T) {
	t.Parallel()
	for want, annotations := range map[string]map[string]string{
		`pod db has the annotation backup.kelp.io/freeze: "false"`: {hook.FreezeAnnotation: "false"},
		"raise its annotation backup.kelp.io/freeze-timeout":       {hook.FreezeTimeoutAnnotation: "1s"},
	} {
		t.Run(want[:3], func(t *testing.T) {
			w := newWorld(t)
			w.lead(fencing.Epoch{})
			dir, control := w.provision("data", "agent", "old"), addCgroup(t, w.machines["agent"])
			must(t, w.api.Tracker().Add(runningPod("db", "agent", annotations, "data")), os.WriteFile(filepath.Dir(control)+"/cgroup.events", []byte("frozen 0"), 0o600))
			w.changeAfterFirstPass(dir)
			set := w.backUp("busy", 1)
			expectContent(t, control, "0")
			request := planning.RestoreRequest{Claim: "shop/data"}
			if annotations[hook.FreezeAnnotation] == "" {
				w.expectProblems("warning volume-backup-failed")
				expectError(t, w.Restore(t.Context(), request, nil).Err, "only by name: kelp volume restore shop/data --snapshot busy")
				request.Snapshot = "busy"
			} else {
				w.expectProblems()
			}
			caveats, err := w.Caveats(t.Context(), "busy")
			r := w.Restore(t.Context(), request, nil)
			must(t, err, r.Err)
			w.expect("data", "agent", "old")
			for _, text := range []string{strings.Join(caveats, ""), r.Note} {
				if !strings.Contains(text, `not consistent: "file" changed`) || !strings.Contains(text, want) {
					t.Errorf("%q lacks the file or %q", text, want)
				}
			}
			if r.Backup.FreezeFailed() != (annotations[hook.FreezeAnnotation] == "") {
				t.Errorf("only a pod that has not opted out needs attention: %+v", r.Backup)
			}
			if (len(set.NotConsistent) > 0) != r.Backup.FreezeFailed() {
				t.Errorf("the set calls %v not consistent", set.NotConsistent)
			}
		})
	}
}
