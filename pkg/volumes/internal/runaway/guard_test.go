package runaway

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/tests/need"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// podOf returns a pod with a container that writes to the claim data, and one that reads it. The owner is "KIND NAME", or "".
func podOf(name, owner string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: uuid.NewUUID()}}
	if kind, name, found := strings.Cut(owner, " "); found {
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: name, Controller: new(true)}}
		if kind == "ReplicaSet" {
			pod.Labels = map[string]string{"pod-template-hash": name[strings.LastIndex(name, "-")+1:]}
		}
	}
	claim := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}
	pod.Spec.Volumes = []corev1.Volume{{Name: "v", VolumeSource: claim}}
	pod.Spec.Containers = []corev1.Container{
		{Name: "writer", VolumeMounts: []corev1.VolumeMount{{Name: "v"}}}, {Name: "reader", VolumeMounts: []corev1.VolumeMount{{Name: "v", ReadOnly: true}}},
	}
	return pod
}

func volumeAt(dir string) *corev1.PersistentVolume {
	pv := &corev1.PersistentVolume{}
	pv.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "data"}
	pv.Spec.Local = &corev1.LocalVolumeSource{Path: dir}
	return pv
}

func TestHoldCoversSuccessorsButNoPodOfAPerson(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		stopped, later *corev1.Pod
		isHeld         bool
	}{
		{podOf("web-1", "ReplicaSet web-5d9f"), podOf("web-2", "ReplicaSet web-77cb"), true},
		{podOf("db-0", "StatefulSet db"), podOf("db-0", "StatefulSet db"), true},
		{podOf("dump-1", "Job dump-29900100"), podOf("dump-2", "Job dump-29900160"), true},
		{podOf("bare", ""), podOf("bare", ""), true},
		{podOf("bare", ""), podOf("cleanup", ""), false},
		{podOf("web-1", "ReplicaSet web-5d9f"), podOf("web", ""), false},
		{podOf("dump-1", "Job dump-29900100"), podOf("cleanup-1", "Job dump-cleanup"), false},
	} {
		g := New(Node{})
		g.holds.add(hold{Dir: "/volume", Workloads: []string{workloadOf(c.stopped)}})
		if g.AdmitWriter(volumeAt("/volume"), c.later) == c.isHeld {
			t.Errorf("after %s, it is not %v that %s is held", workloadOf(c.stopped), c.isHeld, workloadOf(c.later))
		}
	}
}

func TestStaticHostPathIsNotGuarded(t *testing.T) {
	t.Parallel()
	pv := volumeAt("")
	pv.Spec.PersistentVolumeSource = corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/srv"}}
	g := New(Node{})
	if !g.AdmitWriter(pv, podOf("a", "")) || len(g.currentVolumes()) > 0 {
		t.Errorf("the guard has the volumes %v", g.currentVolumes())
	}
}

// bench is a node whose volumes are on a small file system. Its writer ignores the request to end.
type bench struct {
	Node
	dir      string // of the volume
	isKilled atomic.Bool
	stopped  atomic.Value // the names of the containers
}

func newBench(t *testing.T) *bench {
	need.Privileges(t)
	root := t.TempDir()
	b := &bench{}
	b.Paths = config.Paths{DataDir: root, RunDir: root, KubeletRoot: root, LocalStorage: root + "/storage"}
	b.dir = b.Paths.LocalStorage + "/volume"
	must(t, os.Mkdir(b.Paths.LocalStorage, 0o700), unix.Mount("test", b.Paths.LocalStorage, "tmpfs", 0, "size=20M,nr_inodes=1000"), os.Mkdir(b.dir, 0o700))
	t.Cleanup(func() { _ = unix.Unmount(b.Paths.LocalStorage, unix.MNT_DETACH) })
	killed := make(chan struct{})
	b.Warn = func(context.Context, corev1.ObjectReference, string) {}
	b.Stop = func(_ context.Context, writers []Writer, withGrace bool) ([]types.UID, error) {
		running := writers[slices.IndexFunc(writers, func(w Writer) bool { return w.Pod.Name != "finished" })]
		b.stopped.Store(fmt.Sprint(running.Containers))
		if !withGrace {
			b.isKilled.Store(true)
			close(killed)
		}
		<-killed
		return []types.UID{running.Pod.UID}, nil
	}
	return b
}

// start runs a guard until the returned function is called.
func (b *bench) start(ctx context.Context) (*Guard, func()) {
	g := New(b.Node)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { _ = g.Run(ctx) })
	return g, func() {
		cancel()
		running.Wait()
	}
}

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	must(t, poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if holds() {
			return nil
		}
		return errors.New("it is not so that " + what)
	}))
}

func TestWriterIsKilledHeldOverARestartAndReleased(t *testing.T) {
	for r, content := range map[resource][]byte{space: make([]byte, 100<<10), inodes: nil} {
		t.Run(string(r), func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			pod := podOf("web-1", "ReplicaSet web-5d9f")
			finished := podOf("finished", "Job retention-29900100")
			g := New(b.Node)
			g.watches = map[string]*watch{}
			for _, p := range []*corev1.Pod{pod, finished} {
				must(t, os.MkdirAll(filepath.Join(b.Paths.KubeletRoot, "pods", string(p.UID)), 0o700))
				g.AdmitWriter(volumeAt(b.dir), p)
			}
			tracker := health.NewTracker("volumes")
			b.fill(tracker.Context(t.Context()), t, g, content)
			problems := tracker.Problems()
			if len(problems) != 1 || problems[0].Object != "shop/data" || !strings.Contains(problems[0].Cause, "run out of "+string(r)) {
				t.Errorf("the problems are %v", problems)
			}
			if got := b.stopped.Load(); got != "[writer]" {
				t.Errorf("the containers %v were stopped", got)
			}

			if !g.AdmitWriter(volumeAt(b.dir), finished) {
				t.Error("a workload that was not running is held")
			}

			must(t, disk.SetPressures(b.Paths.RunDir, nil))
			g, end := b.start(t.Context())
			defer end()
			await(t, "the hold is known again", func() bool { return disk.PressureOn(b.Paths.RunDir, b.dir).Held })
			if g.AdmitWriter(volumeAt(b.dir), pod) {
				t.Error("a restart has ended the hold")
			}
			must(t, os.RemoveAll(b.dir+"/files"))
			await(t, "the pod may start", func() bool { return g.AdmitWriter(volumeAt(b.dir), pod) })
		})
	}
}

// fill writes files between the passes of a guard, so the speed of the machine does not matter. It fails on a full disk.
func (b *bench) fill(ctx context.Context, t *testing.T, g *Guard, content []byte) {
	must(t, os.Mkdir(b.dir+"/files", 0o700))
	for i := 0; !b.isKilled.Load(); i++ {
		must(t, os.WriteFile(fmt.Sprint(b.dir, "/files/", i), content, 0o600))
		_, err := g.pass(ctx)
		must(t, err)
		w := g.watches[b.Paths.LocalStorage]
		clear(w.nextCount)
		if w.stop == nil || w.stop.isKilled {
			g.tasks.Wait()
		}
	}
	g.tasks.Wait()
	_, err := g.pass(ctx) // ends the stop
	must(t, err)
}

func TestContainersThatWouldCountAsDoneAreTasks(t *testing.T) {
	t.Parallel()
	pod := podOf("web", "")
	sidecar, loader := pod.Spec.Containers[0], pod.Spec.Containers[0]
	sidecar.Name, loader.Name = "sidecar", "loader"
	sidecar.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
	pod.Spec.InitContainers = []corev1.Container{sidecar, loader}
	for policy, want := range map[corev1.RestartPolicy]string{
		corev1.RestartPolicyAlways: "[loader]", corev1.RestartPolicyOnFailure: "[loader writer]", corev1.RestartPolicyNever: "[loader writer]",
	} {
		pod.Spec.RestartPolicy = policy
		if got := fmt.Sprint(writerOf(pod, "data").Tasks); got != want {
			t.Errorf("with the policy %s, the tasks are %s", policy, got)
		}
	}
}
