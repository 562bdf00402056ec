package leader

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// leadWithCrashes runs one leader after another. Each ends after the first effect that none before it
// had, before it can record that: the end of a job, or a change in the API. It calls crashed in between,
// with the step of the claim shop/data.
func (w *world) leadWithCrashes(crashed func(operation.Step)) {
	var mu sync.Mutex
	var crash context.CancelFunc
	seen, inStep := map[string]bool{}, map[string]int{}
	current := func() (string, operation.Step) {
		all, _ := w.Operations.List(context.Background())
		for _, op := range all {
			if op.Active() && op.Transfer != nil {
				return op.ID, op.Transfer.Step
			} else if op.Active() {
				return op.ID, ""
			}
		}
		return "", ""
	}
	once := func(effect func(at string) string) {
		id, s := current()
		mu.Lock()
		defer mu.Unlock()
		if key := effect(id + string(s)); !seen[key] {
			seen[key] = true
			crash()
		}
	}
	w.answered = func(method, body string) {
		var r job.Report
		if json.Unmarshal([]byte(body), &r) == nil && r.Done && method != http.MethodDelete {
			once(func(at string) string { inStep[at]++; return fmt.Sprint(at, inStep[at]) })
		}
	}
	w.api.PrependReactor("*", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
		if kind := a.GetResource().Resource; kind != "events" && slices.Contains([]string{"create", "delete", "patch"}, a.GetVerb()) {
			once(func(at string) string { return at + a.GetVerb() + kind })
		}
		return false, nil, nil
	})
	background(w.t, func(ctx context.Context) error {
		for ctx.Err() == nil {
			life, cancel := context.WithCancel(ctx)
			mu.Lock()
			crash, inStep = cancel, map[string]int{}
			mu.Unlock()
			err := newController(w.Cluster, w.dir, fencing.Epoch{}).run(life)
			if cancel(); err != nil {
				return err
			}
			if _, s := current(); s != "" {
				crashed(s)
			}
		}
		return nil
	})
}

func TestMoveSurvivesNewLeaderAtEachStep(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "first")
	must(t, os.WriteFile(dir+"/deleted", nil, 0o600), w.api.Tracker().Add(runningPod("db", "agent", nil, "data")))
	// The pod writes until it ends.
	w.api.PrependReactor("delete", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
		if v, _ := volumedir.At(filepath.Dir(dir)).Inspect(filepath.Base(dir)); !v.Held {
			t.Error("the pod is deleted while its successor could mount the old directory")
		}
		w.write(dir, "final")
		return false, nil, os.Remove(dir + "/deleted")
	})
	var interrupted []operation.Step
	w.leadWithCrashes(func(s operation.Step) { interrupted = append(interrupted, s) })

	result := w.Move(t.Context(), "shop/data", "server", nil)
	must(t, result.Err)
	moved := w.expect("data", "server", "final")
	expectFiles(t, moved+"/*", 1)
	expectFiles(t, filepath.Dir(moved)+"/*", 3) // with its marker and its history
	expectFiles(t, filepath.Dir(dir)+"/*", 1)
	w.expectTrash("moved on agent: final")
	expectFiles(t, w.dir.Path+"/volumes/*", 0)
	if got := slices.Compact(interrupted); !slices.Equal(got, operation.Steps[:len(operation.Steps)-1]) || result.Note != "" {
		t.Errorf("the leaders ended in the steps %v, with the note %q", got, result.Note)
	}
	if pod, err := w.api.CoreV1().Pods("shop").Get(t.Context(), "db", metav1.GetOptions{}); err != nil || pod.Spec.NodeName != "" {
		t.Errorf("the pod without a controller is %v, %v; want one to schedule", pod, err)
	}
}

func TestBackupPruneAndRestoreSurviveNewLeaderAtEachStep(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "first")
	w.leadWithCrashes(func(operation.Step) {})
	w.backUp("first", 1)
	w.write(dir, "second")
	w.backUp("second", 1)
	must(t, w.Forget(t.Context(), "first"))
	w.settle()
	expectFiles(t, w.dir.Path+"/volumes/*/snapshots/*", 1)
	w.write(dir, "third")
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "second")
	expectFiles(t, filepath.Dir(dir)+"/*", 4)
	w.expectTrash("replaced on agent: third")
	w.plainRestic("shop/data", "check", "--read-data")
}

func TestFailedMoveLeavesVolumeAsItWas(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "server", "first")
	must(t, w.api.Tracker().Add(runningPod("db", "server", nil, "data")))
	w.api.PrependReactor("delete", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
		w.setDown("agent", true)
		return false, nil, nil
	})
	w.lead(fencing.Epoch{})
	expectError(t, w.Move(t.Context(), "shop/data", "agent", nil).Err, "node agent does not respond")
	w.expect("data", "server", "first")
	expectFiles(t, filepath.Dir(dir)+"/*", 2)
	expectFiles(t, w.dir.Path+"/volumes/*", 0)
	if pod, err := w.api.CoreV1().Pods("shop").Get(t.Context(), "db", metav1.GetOptions{}); err != nil || pod.Spec.NodeName != "server" {
		t.Errorf("the pod without a controller is %v, %v", pod, err)
	}
}

// A snapshot can contain an operation. Its steps no longer fit the data after a restore.
func TestMoveOfEarlierEpochDeletesNothing(t *testing.T) {
	w := newWorld(t)
	for _, s := range []operation.Step{operation.StepSwap, operation.StepClean} {
		dir := w.provision(string(s), "agent", "only copy")
		planned := w.transferTo("shop/"+string(s), "server")
		planned.Step, planned.Path = s, filepath.Join(w.machines["server"].Paths.LocalStorage, planned.Directory)
		op := operation.New(operation.Move)
		op.Name, op.Transfer, op.Accepted = operation.TransferName(planned.Claim), &planned, true
		must(t, w.Operations.Submit(t.Context(), op))
		if s == operation.StepSwap {
			must(t, volumedir.At(filepath.Dir(dir)).Hold(planned.Directory))
		}
	}
	w.lead(fencing.Epoch{ID: "restored", At: time.Now()})
	w.settle()
	w.expect("swap", "agent", "only copy")
	w.expect("clean", "agent", "only copy")
}

func TestCancelEndsRecoveryThatWaits(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "first")
	all, err := w.Volumes(t.Context())
	w.setDown("agent", true)
	must(t, err, recovery{Cluster: w.Cluster}.submitOne(t.Context(), all[0], nil))
	w.lead(fencing.Epoch{})
	expectError(t, w.Move(t.Context(), "shop/data", "server", nil).Err, "a restore of claim shop/data is in progress")
	must(t, w.Cancel(t.Context(), "shop/data", nil))

	w.setDown("agent", false)
	must(t, volumedir.At(filepath.Dir(dir)).Hold(filepath.Base(dir)), w.Cancel(t.Context(), "shop/data", nil))
	w.expect("data", "agent", "first")
}
