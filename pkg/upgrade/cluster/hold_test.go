package cluster

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/version"
)

const aptLock = "APT holds a shutdown lock"

// inWindow returns a cluster with an unattended request, at the start of a window of three hours.
func inWindow(t *testing.T, action apis.Action) *world {
	spec := apis.UpgradeSpec{Action: action, Unattended: true, StartBefore: new(metav1.NewTime(now.Add(3 * time.Hour)))}
	if action == "" {
		spec.Version = "v2"
	}
	return newWorld(t, spec)
}

func (w *world) stepUntil(elapsed time.Duration) {
	for w.Now.Sub(now) < elapsed {
		w.step()
	}
}

func TestUnattendedWorkWaitsWhileMachineIsNotSafeToStop(t *testing.T) {
	t.Parallel()
	for reason, hold := range map[string]func(*world){
		aptLock:                   func(w *world) { w.Nodes[0].Report.Hold = aptLock },
		"a backup is running":     func(w *world) { w.Work.Volumes = "a backup is running" },
		"could not check":         func(w *world) { w.Work.Unknown = "could not check" },
		"Job shop/sum is running": func(w *world) { w.Work.Jobs = map[string]string{"s1": "shop/sum"} },
	} {
		for _, action := range []apis.Action{"", apis.Reboot} {
			w := inWindow(t, action)
			hold(w)
			w.stepUntil(time.Hour)
			if w.Status.Node("s1").State != "" || w.Status.Message != "waiting, because it is not safe to stop s1: "+reason {
				t.Errorf("%s, action %q: %s: %s", reason, action, statusText(w.Status), w.Status.Message)
			}
			if action == "" && len(w.changes) > 0 {
				t.Errorf("%s: the upgrade has begun with %v", reason, w.changes)
			}
			w.Work = Work{}
			w.Nodes[0].Report.Hold = ""
			w.finish()
			if w.Status.Phase != apis.Done || len(w.changes) != len(w.Nodes) {
				t.Errorf("after %s: %s with %v", reason, w.Status.Phase, w.changes)
			}
		}
	}
}

func TestHeldRebootIsPostponedAndKeepsNoOtherNodeWaiting(t *testing.T) {
	t.Parallel()
	w := inWindow(t, apis.Reboot)
	w.Nodes[0].Report.Hold = aptLock
	w.expect("s2 s3 a1", "Done")
	if e := w.Status.Node("s1"); !IsPostponed(e) || e.Hold != aptLock {
		t.Errorf("after the window, the node is %+v", e)
	}
}

func TestEndlessJobOnlyDelaysTheWork(t *testing.T) {
	t.Parallel()
	w := inWindow(t, "")
	w.Work.Jobs = map[string]string{"a1": "shop/endless"}
	w.expect("s1 s2 s3 a1", "Done")
}

func TestWayBackWaitsForNoHold(t *testing.T) {
	t.Parallel()
	w := inWindow(t, "")
	w.disturb = once("s2", func(*Look) {
		w.Spec.Abort = "withdrawn"
		w.Work.Volumes = "a backup is running"
	})
	w.expect("s1 s2 -s1 -s2", "taken back")
}

func TestCommandPrintsHoldsAndContinues(t *testing.T) {
	t.Parallel()
	w := newWorld(t, apis.UpgradeSpec{Action: apis.Reboot})
	w.Nodes[0].Report.Hold = aptLock
	w.Work.Jobs = map[string]string{"s1": "shop/sum"}
	w.step()
	var printed []string
	printChanges(apis.UpgradeStatus{}, apis.Upgrade{Spec: w.Spec, Status: w.Status}, func(u progress.Update) {
		printed = append(printed, u.String())
	})
	if want := "warning: it is not safe to stop s1: " + aptLock + "; Job shop/sum is running"; len(printed) == 0 || printed[0] != want {
		t.Errorf("printed %q, want %q", printed, want)
	}
	w.expect("s1 s2 s3 a1", "Done")
}

func TestNodeChecksAgainBeforeUnattendedReboot(t *testing.T) {
	t.Parallel()
	for unattended, calls := range map[bool]string{true: "", false: "reboot"} {
		synctest.Test(t, func(t *testing.T) {
			api := fakeClients(t, nil, nodeWith("a", version.Version, false))
			h := &fakeHost{hold: aptLock}
			r := &restarter{node: "a", host: h, config: h, standbys: h}
			u := apis.Upgrade{ObjectMeta: metav1.ObjectMeta{UID: "1"}, Spec: apis.UpgradeSpec{Action: apis.Reboot, Unattended: unattended}}
			u.Status.Nodes = []apis.UpgradeNode{{Name: "a", State: apis.Restarting, Instance: "boot"}}
			if err := r.follow(t.Context(), api.Kube, u); err != nil {
				t.Fatal(err)
			}
			report := NewController(ControllerOptions{}).nodeOf(getNode(t, api, "a"), u).Report
			if h.calls != calls || report.Hold != aptLock || strings.Contains(report.Answer.Problem, aptLock) != unattended {
				t.Errorf("unattended %t: did %q, and reported %+v", unattended, h.calls, report)
			}
		})
	}
}

func TestNodeWaitsForWorkThatHasBegunDuringItsTurn(t *testing.T) {
	t.Parallel()
	for name, reads := range map[string]int{"the restore ends": 3, "the restore lasts": 1 << 30} {
		synctest.Test(t, func(t *testing.T) {
			u := apis.Upgrade{Spec: apis.UpgradeSpec{Unattended: true}}
			left := reads
			r := &restarter{node: "a", host: &fakeHost{}}
			r.reread = func(context.Context, string) (now apis.Upgrade) {
				left--
				if left > 0 {
					now.Status.Nodes = []apis.UpgradeNode{{Name: "a", Hold: "the restore of claim shop/data is running"}}
				}
				return now
			}
			if err := r.awaitSafety(t.Context(), u); err != nil || reads-left < 3 {
				t.Errorf("%s: the node has read the request %d times: %v", name, reads-left, err)
			}
		})
	}
}

func TestLeaderFindsJobsAndVolumeWork(t *testing.T) {
	t.Parallel()
	job := &corev1.Pod{Spec: corev1.PodSpec{NodeName: "a1"}, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	job.ObjectMeta = metav1.ObjectMeta{Namespace: "shop", Name: "sum-x", Labels: map[string]string{batchv1.JobNameLabel: "sum"}}
	pending := job.DeepCopy()
	pending.Name = "sum-y"
	pending.Spec.NodeName = "s1"
	pending.Status.Phase = corev1.PodPending
	initializing := pending.DeepCopy()
	initializing.Name = "sum-z"
	initializing.Spec.NodeName = "s2"
	initializing.Status.InitContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	other := replicaOf("web-1 ready away")
	l := NewController(ControllerOptions{VolumeWork: func(context.Context) (string, error) { return "a backup", nil }})
	work := l.readWork(t.Context(), fakeClients(t, nil, job, pending, initializing, other).Kube, View{})
	if work.Volumes != "a backup" || len(work.Jobs) != 2 || work.Jobs["a1"] != "shop/sum" || work.Jobs["s2"] != "shop/sum" {
		t.Errorf("the work is %+v", work)
	}
}
