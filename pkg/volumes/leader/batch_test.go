package leader

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

var wholeShop = planning.RestoreAllRequest{Namespace: "shop"}

// addFiles gives the shop a second claim with a pod, on the server. The snapshot "both" has "saved" in each of
// the two directories that it returns, which now have "current".
func (w *world) addFiles(data string) []string {
	dirs := []string{data, w.provision("files", "server", "saved")}
	w.write(data, "saved")
	w.backUp("both", 2)
	for _, dir := range dirs {
		w.write(dir, "current")
	}
	must(w.t, w.api.Tracker().Add(runningPod("web", "server", nil, "files")))
	return dirs
}

func TestRestoreOfAllKeepsVolumesInStepAcrossLeadersAndCommands(t *testing.T) {
	w := newWorld(t)
	stop := w.lead(fencing.Epoch{})
	dirs := w.addFiles(w.provision("data", "agent", ""))
	w.settle()
	stop()
	must(t, w.api.Tracker().Add(runningPod("db", "agent", nil, "data")))
	var restarts atomic.Int32
	w.api.PrependReactor("*", "pods", func(a clienttesting.Action) (bool, runtime.Object, error) {
		for _, dir := range dirs {
			switch a.GetVerb() {
			case "delete":
				expectFiles(t, filepath.Dir(dir)+"/.staging-*/ready", 1)
				expectContent(t, dir+"/file", "current")
			case "create":
				expectContent(t, dir+"/file", "saved")
				restarts.Add(1)
			}
		}
		return false, nil, nil
	})
	w.leadWithCrashes(func(operation.Step) {})
	first, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	_, err := w.RestoreAll(first, wholeShop, func(progress.Update) {
		if op, _ := w.Operations.Get(first, operation.TransferName("shop/data")); op.Active() {
			interrupt()
		}
	})
	expectError(t, err, "canceled")
	results, err := w.RestoreAll(t.Context(), wholeShop, nil)
	must(t, err)
	must(t, results[0].Err, results[1].Err)
	w.expect("data", "agent", "saved")
	w.expect("files", "server", "saved")
	if restarts.Load() == 0 {
		t.Error("no pod was created again")
	}
}

func TestRestoreOfAllIsUndoneIfOneNodeDiesInItsSwap(t *testing.T) {
	w := newTrapWorld(t, false)
	dirs := w.addFiles(w.expect("data", "agent", "current"))
	w.after.Store(&trapJob{job.Swap, "agent"})
	ended := make(chan error, 1)
	go func() {
		_, err := w.RestoreAll(t.Context(), wholeShop, nil)
		ended <- err
	}()
	<-w.sprung
	must(t, poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if got, _ := os.ReadFile(dirs[1] + "/file"); string(got) != "saved" {
			return fmt.Errorf("the other volume has %q", got)
		}
		return nil
	}))
	_, err := w.GiveWay(t.Context(), "shop/data", "agent")
	must(t, err)
	expectError(t, <-ended, "shop/data: node agent is down")
	w.expect("files", "server", "current")
	w.bringBack()
	w.expect("data", "agent", "current")
	w.expectPodOn("agent")
}

func TestRestoreOfAllStopsNoPodWithoutAllBackups(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	data := w.provision("data", "agent", "")
	w.backUp("one", 1)
	lost := w.onlyRepository()
	w.addFiles(data)
	_, err := w.RestoreAll(t.Context(), planning.RestoreAllRequest{Namespace: "shop", Snapshot: "one"}, nil)
	expectError(t, err, "snapshot one is incomplete: it lacks shop/files")
	_, err = w.RestoreAll(t.Context(), planning.RestoreAllRequest{Namespace: "sho"}, nil)
	expectError(t, err, "no volume of the namespace has a backup")
	must(t, os.RemoveAll(lost.Path()))
	_, err = w.RestoreAll(t.Context(), wholeShop, nil)
	expectError(t, err, "shop/data: ")
	expectFiles(t, filepath.Dir(w.expect("files", "server", "current"))+"/.staging-*", 0)
	for _, a := range w.api.Actions() {
		if a.Matches("delete", "pods") {
			t.Error("a pod was deleted")
		}
	}
}

func TestRestoreOfNamedClaimsLeavesOtherApplicationsAlone(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	data := w.provision("data", "agent", "")
	w.addFiles(data)
	other := w.provision("other", "server", "saved")
	w.write(data, "later")
	w.backUp("three", 3)
	w.write(other, "current")
	restore := func(snapshot string, claims ...string) error {
		results, err := w.RestoreAll(t.Context(), planning.RestoreAllRequest{Claims: claims, Snapshot: snapshot}, nil)
		for _, r := range results {
			must(t, r.Err)
		}
		return err
	}
	expectError(t, restore("both", "shop/data", "shop/typo"), "it lacks shop/typo")
	expectError(t, restore("both", "shop/data", "shop/other"), "it lacks shop/other")
	must(t, restore("both", "shop/data", "shop/files"))
	w.expect("data", "agent", "saved")
	w.expect("files", "server", "saved")
	must(t, restore("three", "shop/data", "shop/files"))
	w.expect("data", "agent", "later")
	w.expect("files", "server", "current")
	w.expect("other", "server", "current")
}

func TestBatchIsEitherCommittedOrAborted(t *testing.T) {
	w := newWorld(t)
	for _, swapsFirst := range []bool{true, false} {
		batch := operation.Batch{ID: job.NewID(), Claims: []string{"shop/data"}}
		if swapsFirst {
			_, err := w.Operations.Arrive(t.Context(), batch, "shop/data", operation.StepSwap)
			must(t, err)
		}
		op := operation.NewTransfer(operation.Restore, operation.Transfer{Claim: "shop/data", Batch: &batch})
		op.Transfer.Step = operation.StepSwap
		m := mover{newController(w.Cluster, w.dir, fencing.Epoch{}), &op, *op.Transfer}
		m.Step = operation.StepUndo
		must(t, m.abortBatch(t.Context()))
		tally, err := w.Operations.Arrive(t.Context(), batch, "shop/data", operation.StepSwap)
		if err != nil || tally.Committed() != swapsFirst || (m.Step == operation.StepBind) != swapsFirst {
			t.Errorf("swaps first: %t; the step is %s, and the tally %+v: %v", swapsFirst, m.Step, tally, err)
		}
	}
}
