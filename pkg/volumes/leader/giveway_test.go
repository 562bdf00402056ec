package leader

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// awaitCleanups waits until only cleanups are left that need a node which is down.
func (w *world) awaitCleanups() {
	w.t.Helper()
	must(w.t, poll.Until(w.t.Context(), 2*time.Minute, func(ctx context.Context) error {
		all, err := w.Operations.Cleanups(ctx)
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, c := range all {
			if !w.down[c.Node] && !w.down[c.Transfer.Target] {
				return fmt.Errorf("node %s has the jobs %v left for %s", c.Node, c.Jobs, c.Transfer.Claim)
			}
		}
		return err
	}))
}

// trap lets the agent die right after a job, whose answer is lost.
type trap struct {
	*world
	after  atomic.Pointer[trapJob]
	sprung chan struct{}
}

// trapJob is a kind of job on a node, or on any if that is empty.
type trapJob struct {
	kind job.Kind
	node string
}

// newTrapWorld has the claim shop/data on the agent, with the backup "saved", the content "current" and a pod
// without a controller. Its leader would wait for a dead node for longer than any test runs.
func newTrapWorld(t *testing.T, withStandby bool) *trap {
	w := &trap{world: newWorld(t), sprung: make(chan struct{})}
	w.Jobs.Patience = 24 * time.Hour
	send := w.Jobs.Send
	w.Jobs.Send = func(ctx context.Context, method, path string) (string, error) {
		body, err := send(ctx, method, path)
		text, _ := url.QueryUnescape(path)
		at := w.after.Load()
		matches := at != nil && strings.HasPrefix(text, job.ServerPath+at.node) && strings.Contains(text, `{"kind":"`+string(at.kind)+`"`)
		if matches && w.after.CompareAndSwap(at, nil) {
			w.setDown("agent", true)
			close(w.sprung)
			return send(ctx, method, path)
		}
		return body, err
	}
	if withStandby {
		w.mountBtrfs()
	}
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "saved")
	w.backUp("set", 1)
	w.write(dir, "current")
	if withStandby {
		w.annotate("shop/data", standby.Manual)
		w.copyToStandby()
	}
	must(t, w.api.Tracker().Add(runningPod("db", "agent", nil, "data")))
	return w
}

// dieDuring submits an operation, and returns when the agent has died after a job.
func (w *trap) dieDuring(op operation.Operation, after job.Kind) {
	w.after.Store(&trapJob{kind: after})
	must(w.t, w.Operations.Submit(w.t.Context(), op))
	<-w.sprung
}

func (w *trap) move() operation.Operation {
	return operation.NewTransfer(operation.Move, w.transferTo("shop/data", "server"))
}

func (w *trap) restore() operation.Operation {
	return operation.NewTransfer(operation.Restore, w.restoreOfNewest())
}

func (w *trap) backup() operation.Operation {
	op := operation.New(operation.Backup)
	op.Backup = &operation.BackupRequest{Name: "interrupted", To: w.dir}
	return op
}

// setAgent gives the Node of the agent a readiness and taints.
func (w *trap) setAgent(ready corev1.ConditionStatus, taints ...corev1.Taint) {
	node, err := w.api.CoreV1().Nodes().Get(w.t.Context(), "agent", metav1.GetOptions{})
	must(w.t, err)
	node.Spec.Taints = taints
	node.Status.Conditions[0].Status = ready
	_, err = w.api.CoreV1().Nodes().Update(w.t.Context(), node, metav1.UpdateOptions{})
	must(w.t, err)
}

func (w *trap) bringBack() {
	w.setAgent(corev1.ConditionTrue)
	w.setDown("agent", false)
	w.awaitCleanups()
	expectFiles(w.t, filepath.Dir(w.dir.Path)+"/*/storage/.staging-*", 0)
	expectFiles(w.t, filepath.Dir(w.dir.Path)+"/*/storage/*.hold", 0)
}

func (w *trap) expectPodOn(node string) {
	w.t.Helper()
	if pod, err := w.api.CoreV1().Pods("shop").Get(w.t.Context(), "db", metav1.GetOptions{}); err != nil || pod.Spec.NodeName != node {
		w.t.Errorf("the pod without a controller is %v, %v; want one on node %q", pod, err, node)
	}
}

func TestNoOperationBlocksRescue(t *testing.T) {
	for name, c := range map[string]struct {
		op          func(*trap) operation.Operation
		after       job.Kind
		withStandby bool
		want        string
	}{
		"backup":                 {(*trap).backup, job.Backup, false, "saved"},
		"move that stops pods":   {(*trap).move, job.Hold, false, "saved"},
		"move after its swap":    {(*trap).move, job.Swap, false, "current"},
		"restore in its swap":    {(*trap).restore, job.Swap, true, "current"},
		"restore after its swap": {(*trap).restore, job.Release, true, "saved"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTrapWorld(t, c.withStandby)
			w.dieDuring(c.op(w), c.after)
			w.setAgent(corev1.ConditionUnknown, machines.LostTaint)
			results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
			must(t, err)
			for _, r := range results {
				must(t, r.Err)
			}
			w.expect("data", "server", c.want)
			w.expectPodOn("")
			w.bringBack()
			w.expect("data", "server", c.want)
		})
	}
}

func TestCancelLeavesUndoToReturnOfDeadNode(t *testing.T) {
	w := newTrapWorld(t, false)
	w.dieDuring(w.restore(), job.Swap)
	must(t, w.Cancel(t.Context(), "shop/data", nil), w.Cancel(t.Context(), "shop/data", nil))
	w.bringBack()
	w.expect("data", "agent", "current")
	w.expectPodOn("agent")
}

func TestSourceOfMoveStaysIfTargetLosesVolumeBeforeItReturns(t *testing.T) {
	w := newTrapWorld(t, false)
	move := w.move()
	w.dieDuring(move, job.Swap)
	w.settle()
	must(t, os.RemoveAll(w.expect("data", "server", "current")))
	w.setDown("agent", false)
	w.awaitCleanups()
	expectContent(t, move.Transfer.SourcePath+"/file", "current")
}
