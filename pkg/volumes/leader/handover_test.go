package leader

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// writeWhenPodStops lets the pod write "final" as it ends.
func (w *world) writeWhenPodStops(dir string) {
	w.api.PrependReactor("delete", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
		w.write(dir, "final")
		return false, nil, nil
	})
}

func TestMoveToStandbyNeedsNoResticAndLosesNoWriteAcrossLeaders(t *testing.T) {
	w := newWorld(t)
	w.mountBtrfs()
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "first")
	w.annotate("shop/data", standby.Manual)
	w.copyToStandby()
	stop()
	for _, m := range w.machines {
		restic := m.Paths.Bin + "/restic"
		must(t, os.Remove(restic), os.WriteFile(restic, []byte("#!/bin/sh\nexit 1\n"), 0o755))
	}
	must(t, os.Link(dir+"/file", dir+"/hard"), os.Symlink("/etc", dir+"/soft"), os.Chown(dir, 70, 71), os.Chmod(dir, os.ModeSetgid|0o750),
		unix.Mkfifo(dir+"/fifo", 0o640), unix.Setxattr(dir, "user.tag", []byte("top"), 0), os.WriteFile(dir+"/sparse", nil, 0o600), os.Truncate(dir+"/sparse", 1<<30))
	must(t, w.api.Tracker().Add(runningPod("db", "agent", nil, "data")))
	w.writeWhenPodStops(dir)
	w.leadWithCrashes(func(operation.Step) {})
	must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
	moved := w.expect("data", "server", "final")
	w.write(moved, "writable")
	expectContent(t, moved+"/hard", "writable")
	_, err := btrfs.Inspect(moved) // otherwise the next standby would restart the pods
	must(t, err)
}

func TestStandbyTakesOverIfSourceDiesDuringMoveToIt(t *testing.T) {
	w := newTrapWorld(t, true)
	w.writeWhenPodStops(w.expect("data", "agent", "current"))
	w.dieDuring(w.move(), job.StageStandby)
	w.setAgent(corev1.ConditionUnknown, machines.LostTaint)
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err)
	must(t, results[0].Err)
	w.expectPodOn("")
	w.bringBack()
	w.expect("data", "server", "final")
}

func TestMoveToStandbyIsUndoneAfterLateWrite(t *testing.T) {
	w, dir := newPairWorld(t, "first")
	w.mu.Lock()
	w.answered = func(string, string) {
		if staged, _ := filepath.Glob(w.machines["server"].Paths.LocalStorage + "/.staging-*/new/*"); len(staged) > 0 {
			w.write(dir, "later")
		}
	}
	w.mu.Unlock()
	expectError(t, w.Move(t.Context(), "shop/data", "server", nil).Err, `differs from its source on node agent at "file"`)
	w.expect("data", "agent", "later")
	expectFiles(t, w.machines["server"].Paths.LocalStorage+"/.staging-*", 0)
	must(t, w.workers["agent"].Sources.CopyNow(t.Context()))
}

func TestMoveUsesResticIfStandbyCopyCannotHaveAllFiles(t *testing.T) {
	w, dir := newPairWorld(t, "first")
	must(t, btrfs.Create(t.Context(), dir+"/nested"))
	w.write(dir+"/nested", "inside")
	result := w.Move(t.Context(), "shop/data", "server", nil)
	must(t, result.Err)
	expectContent(t, w.expect("data", "server", "first")+"/nested/file", "inside")
	if !strings.Contains(result.Note, "could not use the standby copy") {
		t.Errorf("the note is %q", result.Note)
	}
}
