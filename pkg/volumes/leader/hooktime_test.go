package leader

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestEachNamespaceHasItsOwnTimeForHooks(t *testing.T) {
	t.Parallel()
	now := time.Now()
	clock := newHookClock(func() time.Time { return now })
	expectLeft := func(namespace string, want time.Duration) {
		t.Helper()
		if got := clock.left(namespace); got != want {
			t.Errorf("%s has %s left, want %s", namespace, got, want)
		}
	}
	stopOne, stopOther := clock.start("slow", time.Hour), clock.start("slow", time.Hour) // on two nodes
	stopLarge := clock.start("large", time.Minute)
	now = now.Add(20 * time.Minute)
	expectLeft("slow", 100*time.Minute)
	stopOne()
	stopOther()
	now = now.Add(5 * time.Hour) // the copy of a large volume is no hook
	stopLarge()
	expectLeft("large", 119*time.Minute)

	clock.start("slow", 100*time.Minute)
	now = now.Add(100*time.Minute - 10*time.Second)
	plans := []hook.Plan{{Pre: &hook.Hook{Timeout: time.Minute}}}
	if err := fitHooks(plans, clock.left("slow")); !errors.Is(err, errHookTime) {
		t.Errorf("with ten seconds left: %v", err)
	}
	if err := fitHooks(plans, clock.left("other")); err != nil || plans[0].Pre.Timeout != time.Minute {
		t.Errorf("a hook of another namespace has %s: %v", plans[0].Pre.Timeout, err)
	}
}

func TestNamespacesTakeTurnsOnNode(t *testing.T) {
	t.Parallel()
	var all []volumes.Volume
	var pods []corev1.Pod
	for _, line := range []string{"a 1 10m", "a 2 10m", "a 3 10m", "a plain", "b 1 15m", "c 1 1h", "z plain"} {
		words := strings.Fields(line)
		pv := &corev1.PersistentVolume{}
		pv.Spec.Local = &corev1.LocalVolumeSource{}
		volumedir.Place(pv, "agent", "/storage/volume")
		all = append(all, volumes.Volume{PV: pv, Claim: &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: words[0], Name: words[1]}}})
		if len(words) > 2 {
			pod := runningPod(words[1], "agent", map[string]string{"backup.kelp.io/pre-command": "dump", "backup.kelp.io/pre-timeout": words[2]}, words[1])
			pod.Namespace = words[0]
			pods = append(pods, *pod)
		}
	}
	var got []string
	for _, v := range inTurns(all, pods) {
		got = append(got, v.Name())
	}
	if want := []string{"a/plain", "z/plain", "a/1", "b/1", "a/2", "a/3", "c/1"}; !slices.Equal(got, want) {
		t.Errorf("the order is %v, want %v", got, want)
	}
}

func TestRunningBackupReportsVolumesThatAreDone(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("plain", "agent", "done")
	w.provision("slow", "agent", "")
	must(t, w.api.Tracker().Add(runningPod("db", "agent", map[string]string{"pre.hook.backup.velero.io/command": "hang"}, "slow")))
	var early volumes.Set
	w.hook = func(hook.Hook) (err error) {
		early, err = w.SoFar(t.Context(), "first", "too slow")
		return err
	}
	set := w.backUp("first", 2)
	if early.Volumes != 1 || early.Bytes != 4 || !slices.Equal(early.Lacking, []volumes.Lack{{Claim: "shop/slow", Node: "agent", Reason: "too slow"}}) {
		t.Errorf("during the hook, the set was %+v", early)
	}

	// A directory without the repositories of a set says nothing about its snapshot.
	elsewhere := set
	elsewhere.Location.Path = t.TempDir()
	for want, s := range map[bool]volumes.Set{true: set, false: elsewhere} {
		if got, err := w.InPlace(t.Context(), w.stores, s); err != nil || got != want {
			t.Errorf("in %s, the set is in place: %t, %v", s.Location.Path, got, err)
		}
	}
}

func TestSlowHooksComeLastAndShareTwoHours(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("a-slow", "agent", "")
	w.provision("z-plain", "agent", "")
	for i := range 12 {
		must(t, w.api.Tracker().Add(runningPod(fmt.Sprint("slow-", i), "agent", map[string]string{
			"backup.kelp.io/pre-command": "hang", "backup.kelp.io/pre-timeout": "1h", "backup.kelp.io/post-command": "unlock",
		}, "a-slow")))
	}
	var timeouts []time.Duration
	var sum time.Duration
	w.hook = func(h hook.Hook) error {
		if len(timeouts) == 0 {
			expectFiles(t, w.dir.Path+"/volumes/*/snapshots/*", 1) // of the plain volume
		}
		timeouts = append(timeouts, h.Timeout)
		sum += h.Timeout
		return nil
	}
	w.backUp("first", 2)
	if len(timeouts) != 24 || sum > 2*time.Hour || slices.Min(timeouts) != hook.DefaultTimeout {
		t.Errorf("the hooks may take %s: %v", sum, timeouts)
	}
}
