package leader

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

// expectTrash checks the entries of all nodes, the oldest first, as "REASON on NODE: CONTENT".
func (w *world) expectTrash(want ...string) retention.Trash {
	w.t.Helper()
	trash, err := w.ListTrash(w.t.Context())
	must(w.t, append(trash.Unknown, err)...)
	var got []string
	for _, d := range trash.Entries {
		content, err := os.ReadFile(volumedir.At(w.machines[d.Node].Paths.LocalStorage).Trash().Path(d.ID) + "/file")
		must(w.t, err)
		got = append(got, fmt.Sprintf("%s on %s: %s", d.Reason, d.Node, content))
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("the trash has %q, want %q", got, want)
	}
	return trash
}

// deleteClaim does what the API and the provisioner do for the claim shop/NAME with a directory.
func (w *world) deleteClaim(name, dir string) {
	pv, _, _ := strings.Cut(filepath.Base(dir), "_")
	must(w.t, w.api.CoreV1().PersistentVolumeClaims("shop").Delete(w.t.Context(), name, metav1.DeleteOptions{}),
		w.api.CoreV1().PersistentVolumes().Delete(w.t.Context(), pv, metav1.DeleteOptions{}),
		volumedir.At(filepath.Dir(dir)).Discard(w.t.Context(), filepath.Base(dir), volumedir.Origin{}))
}

func TestUndeleteSurvivesNewLeaderAtEachStep(t *testing.T) {
	w := newWorld(t)
	w.deleteClaim("data", w.provision("data", "agent", "orders"))
	w.expectTrash("deleted on agent: orders")
	w.leadWithCrashes(func(operation.Step) {})
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data"}, nil).Err)
	dir := w.expect("data", "agent", "orders")
	w.expectTrash()

	// The application has created the claim again, on another node.
	w.deleteClaim("data", dir)
	w.provision("data", "server", "empty")
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "orders")
	trash := w.expectTrash("replaced on server: empty")

	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data", ID: trash.Entries[0].ID, To: "shop/copy"}, nil).Err)
	w.expect("copy", "server", "empty")
	w.expect("data", "agent", "orders")
	expectError(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data"}, nil).Err, "the trash has no data of it")
}

func TestDeclinedOrFailedUndeleteKeepsEntry(t *testing.T) {
	w := newWorld(t)
	w.deleteClaim("data", w.provision("data", "agent", "orders"))
	w.provision("data", "server", "current")
	w.lead(fencing.Epoch{})
	no := planning.Questions{Confirm: func(p []planning.Plan) error { return fmt.Errorf("declined for %s on %s", p[0].Claim, p[0].Replaces) }}
	expectError(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data", Questions: no}, nil).Err, "declined for shop/data on server")

	w.api.PrependReactor("list", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("the API is down")
	})
	expectError(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data"}, nil).Err, "the API is down")
	w.expect("data", "server", "current")
	trash := w.expectTrash("deleted on agent: orders")
	must(t, w.Purge(t.Context(), trash.Entries))
	w.expectTrash()
}

// mountInContainer starts a process that has a directory mounted in its own namespaces, as a container has.
func mountInContainer(t *testing.T, dir string) (stop func()) {
	need.Programs(t, "mount")
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `mount --bind "$1" "$2" && echo && exec cat`, "sh", dir, t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	if os.Getuid() != 0 {
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
	}
	input, inErr := cmd.StdinPipe()
	output, outErr := cmd.StdoutPipe()
	must(t, inErr, outErr)
	if err := cmd.Start(); err != nil {
		need.Missing(t, "needs a mount namespace: %v", err)
	}
	_, err := output.Read(make([]byte, 1))
	must(t, err)
	return func() { _, _ = input.Close(), cmd.Wait() }
}

func TestMoveWaitsForContainerWhosePodIsGone(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "first")
	stop := mountInContainer(t, dir)
	if err := volumedir.At(filepath.Dir(dir)).Discard(t.Context(), filepath.Base(dir), volumedir.Origin{}); !errors.Is(err, volumedir.ErrInUse) {
		t.Fatalf("the deletion of a mounted volume returned %v", err)
	}
	w.lead(fencing.Epoch{})
	must(t, w.Move(t.Context(), "shop/data", "server", func(u progress.Update) {
		if strings.Contains(u.Step, "is in use") {
			w.write(dir, "last write")
			stop()
		}
	}).Err)
	w.expect("data", "server", "last write")
}

// recoverFrom submits the recovery of shop/data from its newest backup.
func (w *world) recoverFrom(change func(*operation.Transfer)) {
	t := w.restoreOfNewest()
	t.Recovery = true
	change(&t)
	must(w.t, w.Operations.Submit(w.t.Context(), operation.NewTransfer(operation.Restore, t)))
}

func TestRecoveryKeepsVolumeWhoseDiskIsMountedLate(t *testing.T) {
	for _, late := range []operation.Step{operation.StepStage, operation.StepStop, operation.StepSwap} {
		t.Run(string(late), func(t *testing.T) {
			w := newWorld(t)
			dir := w.provision("data", "agent", "old")
			stop := w.lead(fencing.Epoch{})
			w.backUp("first", 1)
			stop()
			w.write(dir, "newer")
			away := filepath.Join(t.TempDir(), "disk")
			must(t, os.Rename(dir, away))
			w.recoverFrom(func(t *operation.Transfer) { t.IfMissing = true })
			send := w.Jobs.Send
			w.Jobs.Send = func(ctx context.Context, method, path string) (string, error) {
				if op, _ := w.Operations.Get(ctx, operation.TransferName("shop/data")); op.Active() && op.Transfer.Step == late {
					_ = os.Rename(away, dir) // succeeds once
				}
				return send(ctx, method, path)
			}
			w.lead(fencing.Epoch{})
			w.settle()
			w.expect("data", "agent", "newer")
			w.expectTrash()
			expectFiles(t, filepath.Dir(dir)+"/.staging*", 0)
		})
	}
}

func TestExpiredRollbackKeepsVolume(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "old")
	w.lead(fencing.Epoch{})
	w.backUp("first", 1)
	w.write(dir, "days of writes")
	w.recoverFrom(func(t *operation.Transfer) { t.Expires = time.Now().Add(-time.Minute) })
	w.settle()
	w.expect("data", "agent", "days of writes")
}
