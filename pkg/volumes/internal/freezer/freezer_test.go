package freezer

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

var (
	backup = Holder{Backup, "one"}
	fence  = Holder{Fence, "pair"}
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// withPods returns a Freezer with files like those of the cgroups of two pods. The tests of the fence use
// the kernel's.
func withPods(t *testing.T) (f Freezer, pods []Pod) {
	t.Parallel()
	root := t.TempDir()
	must(t, os.WriteFile(root+"/cgroup.controllers", nil, 0o600))
	f = At(root, t.TempDir()+"/holds")
	for _, pod := range []struct{ uid, cgroup string }{{"0-a", "kubepods-pod0_a.slice"}, {"0-b", "pod0-b"}} {
		dir := filepath.Join(root, pod.cgroup)
		must(t, os.Mkdir(dir, 0o700), os.WriteFile(dir+"/cgroup.events", []byte("frozen 1"), 0o600), os.WriteFile(dir+"/cgroup.freeze", []byte("0"), 0o600))
		p, err := f.Find(pod.uid)
		must(t, err)
		pods = append(pods, p)
	}
	return f, pods
}

func expectStates(t *testing.T, pods []Pod, want string) {
	t.Helper()
	got := ""
	for _, p := range pods {
		state, err := os.ReadFile(p.cgroup + "/cgroup.freeze")
		must(t, err)
		got += strings.TrimSpace(string(state))
	}
	if got != want {
		t.Fatalf("the pods have the states %s, want %s", got, want)
	}
}

func TestPodThawsWithItsLastHolder(t *testing.T) {
	f, pods := withPods(t)
	for _, order := range [][2]Holder{{backup, fence}, {fence, backup}, {fence, {Fence, "other"}}} {
		must(t, f.Hold(order[0], pods...), f.Hold(order[1], pods[0]))
		must(t, f.Release(order[0]), f.Release(order[0], pods...))
		expectStates(t, pods, "10")
		must(t, f.Release(order[1]))
		expectStates(t, pods, "00")
	}
}

func TestGuardReleasesOnlyItsOwnHoldsWhenKelpEndsOrHangs(t *testing.T) {
	f, pods := withPods(t)
	for _, limit := range []time.Duration{time.Hour, time.Second} {
		must(t, f.Hold(backup, pods...), f.Hold(fence, pods[0]))
		stop, err := f.Guard(backup, pods, limit)
		must(t, err)
		if limit == time.Second {
			must(t, poll.Until(t.Context(), time.Minute, func(context.Context) error {
				if atomicfile.Exists(f.fileOf(pods[1].uid, backup)) {
					return errors.New("the guard has not released the pod")
				}
				return nil
			}))
		}
		stop()
		expectStates(t, pods, "10")
		must(t, f.Release(fence))
		expectStates(t, pods, "00")
	}
}

func TestHoldOfEndedPodIsRemoved(t *testing.T) {
	f, pods := withPods(t)
	must(t, f.Hold(fence, pods...), os.RemoveAll(pods[0].cgroup), f.Release(fence))
	if left, err := f.holds(); len(left) > 0 || err != nil {
		t.Errorf("the holds are %v: %v", left, err)
	}
}

func TestOnlyFenceFreezesWithoutRecord(t *testing.T) {
	f, pods := withPods(t)
	must(t, os.WriteFile(f.dir, nil, 0o600))
	if f.Hold(fence, pods[0]) == nil || f.Hold(backup, pods[1]) == nil {
		t.Error("a hold without a record has succeeded")
	}
	expectStates(t, pods, "10")
}
