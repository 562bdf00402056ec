package sample

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

var (
	noon = time.Date(2026, 3, 2, 12, 0, 3, 0, time.UTC)
	web  = record.Key{Kind: period.KindWorkload, Name: "StatefulSet/shop/web"}
	site = record.Key{Kind: period.KindSite, Name: "Ingress/shop/web"}
)

// cluster has a site, a pod and a volume on the node b, so many minutes after noon. No gateway runs.
func cluster(minutes int) Input {
	now := noon.Add(time.Duration(minutes) * time.Minute)
	in := Input{Result: judge.Result{Evidence: observe.Evidence{Now: now, Server: true}}, Minute: record.MinuteOf(now) - 1, Visits: Visits{}}
	in.Machines.List = []observe.Machine{{Name: "a", Server: true}, {Name: "b"}}
	in.Cluster.Websites = []objects.Website{{Report: routing.Report{Kind: "Ingress", Namespace: "shop", Name: "web"}}}
	in.Cluster.Pods = []corev1.Pod{{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web-0", UID: "1", OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Name: "web", Controller: new(true)}}},
		Spec:       corev1.PodSpec{NodeName: "b", Containers: []corev1.Container{{Name: "web"}}},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: "web", ContainerID: "containerd://c1", RestartCount: int32(5 + minutes)}}},
	}}
	pv := corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{volumedir.NodeAnnotation: "b"}}}
	pv.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "data"}
	pv.Spec.Local = &corev1.LocalVolumeSource{Path: "/storage/pv1"}
	pv.Status.Phase = corev1.VolumeBound
	in.Cluster.Volumes = []corev1.PersistentVolume{pv}
	return in
}

func TestNodeSpeaksOnlyForItsOwnPodsAndVolumes(t *testing.T) {
	var s Sampler
	var r Result
	for minutes := range 2 {
		in := cluster(minutes)
		stats := Stats{CPU: CPU{Time: in.Now, NanoSeconds: uint64(minutes) * 30e9}}
		stats.PodRef.UID = "1"
		stats.Memory.Bytes = 1 << 20
		in.Usage = map[string]Summary{"a": {Pods: []Stats{stats}}, "b": {Pods: []Stats{stats}}}
		readings := []disks.Reading{{
			Dir: "/data", Shares: []disks.Share{{Kind: disks.ContainerFiles, Bytes: 9}},
			Parts: []disks.Part{{Kind: disks.Volumes, Name: "pv1", Bytes: 4096}, {Kind: disks.ContainerFiles, Name: "c1", Bytes: 9}},
		}}
		in.Meters = map[string][]disks.Reading{"a": readings, "b": readings}
		r = s.take(in)
	}
	if c := r.Samples[0].Cells.Of(web); c.CPU != record.UnitsPerCore/2 || c.Memory != 1024 || c.Restarts != 1 {
		t.Errorf("want half a core, 1 MiB and a restart: %+v", c)
	}
	ofA := r.Present.Nodes[0].Disks[0].Contents[0].Largest
	ofB := r.Present.Nodes[1].Disks[0].Contents[0].Largest
	if r.Claims["shop/data"] != "b:/data" || len(ofA) != 0 || len(ofB) != 1 || ofB[0].Name != web.Name {
		t.Errorf("claims: %v; on a: %v; on b: %v", r.Claims, ofA, ofB)
	}
}

func TestVisitorsDecideBeforeTheVerdict(t *testing.T) {
	in := cluster(0)
	if c := new(Sampler).take(in).Samples[0].Cells.Of(site); c.DownMillis != 60_000 {
		t.Errorf("failing without visitors: %+v", c)
	}
	wrongClock := noon.Add(time.Hour)
	var seen visits.Log
	seen.Count(wrongClock.Add(-2*time.Minute), visits.Failed, 0)
	seen.Count(wrongClock.Add(-time.Minute), visits.Worked, 0)
	in.Visits.Add(visits.Answer{Now: wrongClock, Routes: map[string]visits.Log{site.Name: seen, "Ingress/made/up": seen}}, noon)
	got := new(Sampler).take(in).Samples
	if len(got) != 2 || !got[0].Late || len(got[0].Cells) != 1 || got[0].Cells.Of(site).Failures != 1 || got[1].Cells.Of(site).DownMillis != 0 {
		t.Errorf("with visitors: %+v", got)
	}
}

func TestFailedListKeepsTheKnownBackups(t *testing.T) {
	listed := cluster(0)
	listed.Cluster.Snapshots = []apis.Snapshot{{Spec: apis.SnapshotSpec{Created: noon}, Status: apis.SnapshotStatus{State: apis.SnapshotGood}}}
	failed := cluster(1)
	failed.Cluster.Errs = map[string]string{"snapshots": "timeout"}
	var s Sampler
	if now := s.take(failed).Present.Now; now != nil {
		t.Errorf("before any list: %+v", now.Backups)
	}
	s.take(listed)
	if got := s.take(failed).Present.Now.Backups; !got.LastSnapshot.Equal(noon) {
		t.Errorf("after a list: %+v", got)
	}
}

func TestShareOfSilentGatewaysIsNotAvailable(t *testing.T) {
	in := cluster(0)
	in.SilentShare = 0.25
	var seen visits.Log
	seen.Count(noon.Add(-3*time.Minute), visits.Worked, 0)
	seen.Count(noon.Add(-2*time.Minute), visits.Failed, 0)
	seen.Count(noon.Add(-time.Minute), visits.Worked, 0)
	in.Visits.Add(visits.Answer{Now: noon, Routes: map[string]visits.Log{site.Name: seen}}, noon)
	got := new(Sampler).take(in).Samples
	for i, seconds := range []uint64{45, 60, 45} {
		if c := got[i].Cells.Of(site); c.Seconds != seconds || c.Requests != 1 {
			t.Errorf("minute %d is %+v", i, c)
		}
	}
}

func TestSilentGatewaysAreAGap(t *testing.T) {
	for seconds, answers := range map[uint64]Visits{0: nil, 60: {}} {
		p := pass{Input: Input{Visits: answers}, cells: record.Cells{site: {}}, things: map[record.Key]period.Thing{site: {State: period.Ready}}}
		p.addSites()
		if got := p.cells[site].Seconds; got != seconds {
			t.Errorf("%d recorded seconds, want %d", got, seconds)
		}
	}
}

func TestMinuteWithoutAPIIsAGap(t *testing.T) {
	in := cluster(0)
	in.API.Err = "timeout"
	if r := new(Sampler).take(in); r.Samples != nil || r.Complete || len(r.Issues) != 1 || !strings.Contains(r.Issues[0].Summary, "timeout") {
		t.Errorf("got %+v", r)
	}
	var s Sampler
	s.take(cluster(-1))
	if now := s.take(in).Present.Now; now == nil || now.Well || len(now.Attention) != 1 {
		t.Errorf("the present does not name the fault: %+v", now)
	}
}

func TestChangesBecomeEventsWithoutTextOfContainers(t *testing.T) {
	var s Sampler
	var r Result
	var events []period.Event
	line, _ := timeline.Resume(nil, true, noon)
	for minutes, value := range []string{"1", "2"} {
		in := cluster(minutes)
		in.Cluster.Nodes = []corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "c"}, Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{BootID: value, KubeletVersion: value}}}}
		in.Cluster.StatefulSets = []appsv1.StatefulSet{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}, Status: appsv1.StatefulSetStatus{UpdateRevision: value}}}
		status := &in.Cluster.Pods[0].Status.ContainerStatuses[0]
		status.State.Waiting = &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}
		status.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 1, Message: "hunter2"}
		in.Machines.List[0].Report.Problems = []health.Problem{
			{Code: health.DiskFilling, Object: "b:/data", Cause: "/data on b fills"}, {Code: health.VolumeFailedOver, Object: "shop/data", Cause: "has failed over"},
		}[:2*minutes]
		r = s.take(in)
		events = append(events, line.Observe(r.Facts, r.Complete, in.Now)...)
	}
	text := fmt.Sprint(events, r.Present, *r.Present.Now)
	for _, f := range r.Issues {
		text += fmt.Sprintln(f.About.ID(), "is", f.State, f.Summary)
	}
	for _, want := range []string{"c info has rebooted", "c info now runs 2", "rollout of revision 2", "failover claim shop/data", "b is degraded /data on b fills", web.Name + " is failing"} {
		if strings.Count(text, want) != 1 || strings.Contains(text, "hunter2") {
			t.Fatalf("want %q once, and nothing of the container: %s", want, text)
		}
	}
}

func TestRolloutHasTheTimeOfItsFirstPod(t *testing.T) {
	var s Sampler
	s.take(cluster(0))
	in := cluster(1)
	created := noon.Add(10 * time.Second)
	in.Cluster.Pods[0].CreationTimestamp = metav1.NewTime(created)
	in.Cluster.StatefulSets = []appsv1.StatefulSet{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}}
	isDated := func(f timeline.Fact) bool { return f.Type == period.EventRollout && f.Time.Equal(created) }
	if facts := s.take(in).Facts; !slices.ContainsFunc(facts, isDated) {
		t.Errorf("got %v", facts)
	}
}

func TestEachBackupOfAVolumeIsOneEvent(t *testing.T) {
	var events []period.Event
	line, _ := timeline.Resume(nil, true, noon)
	for _, hour := range []string{"10", "10", "11"} {
		var s volumelist.Status
		if err := json.Unmarshal([]byte(`{"time": "2026-03-02T`+hour+`:00:00Z"}`), &s.Last); err != nil {
			t.Fatal(err)
		}
		var p pass
		p.addClaim(period.Thing{Name: "shop/data"}, new(record.Cell), s)
		events = append(events, line.Observe(p.Facts, true, noon)...)
	}
	if len(events) != 2 || events[1].Time.Hour() != 11 {
		t.Errorf("events: %v", events)
	}
}

func TestCrashLoopHasItsCauseOnce(t *testing.T) {
	for reason, want := range map[string]string{"OOMKilled": "for lack of memory", "Error": "exited with status 137"} {
		var text string
		line, _ := timeline.Resume(nil, true, noon)
		for minutes := range 3 {
			in := cluster(minutes)
			status := &in.Cluster.Pods[0].Status.ContainerStatuses[0]
			status.State.Waiting = &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}
			status.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 137, Reason: reason, Message: "hunter2", FinishedAt: metav1.NewTime(in.Now)}
			in.Cluster.StatefulSets = []appsv1.StatefulSet{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}}
			text += fmt.Sprint(line.Observe(new(Sampler).take(in).Facts, true, in.Now))
		}
		if strings.Count(text, want) != 1 || strings.Contains(text, "hunter2") {
			t.Errorf("want %q once, and nothing of the container: %s", want, text)
		}
	}
}

func TestFailedListLosesNoRestarts(t *testing.T) {
	failed := cluster(1)
	failed.Cluster.Pods = nil
	failed.Cluster.Errs = map[string]string{"pods": "timeout"}
	var s Sampler
	s.take(cluster(0))
	s.take(failed)
	if got := s.take(cluster(2)).Samples[0].Cells.Of(web).Restarts; got != 2 {
		t.Errorf("%d restarts, want 2", got)
	}
}

// The other of two gateways has counted its half of the visitors during the whole minute.
func TestShareOfANewGatewayIsNotAvailableBeforeItsStart(t *testing.T) {
	for age, want := range map[time.Duration]uint64{time.Hour: 60, 13 * time.Second: 35, time.Second: 30, -time.Hour: 60} {
		var gateway corev1.Pod
		gateway.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(noon.Add(-age))}}}}
		failing := &record.Cell{Seconds: 60, DownMillis: 60_000}
		p := pass{Input: cluster(0), cells: record.Cells{site: {Seconds: 60}, {}: failing}}
		older := gateway.DeepCopy()
		older.Status.ContainerStatuses[0].State.Running.StartedAt = metav1.NewTime(noon.Add(-2 * time.Hour))
		p.omitUnwatched(p.cells, p.Minute, []*corev1.Pod{&gateway, older})
		if got := p.cells[site].Seconds; got != want || failing.Seconds != 60 {
			t.Errorf("%s after its start: %d seconds, want %d; of a failing site: %d", age, got, want, failing.Seconds)
		}
	}
}

// take judges the evidence of an input first, as the recorder does.
func (s *Sampler) take(in Input) Result {
	in.Result = judge.Of(in.Evidence)
	return s.Take(in)
}
