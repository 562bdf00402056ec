package pids

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/kubernetes/pkg/apis/scheduling"
)

func TestMachineHasOnlyTheLimitsThatContainThePods(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files        []string
		pod, reserve int64
	}{
		"machine":      {nil, 16000, 3200},
		"version 1":    {[]string{"pids/pids.max"}, 1500, 750},
		"version 2":    {[]string{"cgroup.controllers", "pids.max"}, 1500, 750},
		"unit of kelp": {[]string{"cgroup.controllers", "system.slice/kelp.service/pids.max"}, 16000, 3200},
	} {
		root := fstest.MapFS{"proc/sys/kernel/pid_max": {Data: []byte("4194304\n")}, "proc/sys/kernel/threads-max": {Data: []byte("32000\n")}}
		for _, file := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte("3000\n")}
		}
		m, found := ReadMachine(root, "/")
		if !found || m.Kernel != 32000 || m.PodLimit() != c.pod || m.Reserve() != c.reserve {
			t.Errorf("%s: %+v has the limit %d and the reserve %d", name, m, m.PodLimit(), m.Reserve())
		}
	}
}

// fakeNode has cgroups as systemd's driver names them, and records what a Guard does.
type fakeNode struct {
	files    fstest.MapFS
	priority int32
	replicas string // the letters of the pods with one controller
	done     []string
}

func (n *fakeNode) set(cgroup string, current int, limit string) {
	n.files["sys/fs/cgroup"+cgroup+"/pids.current"] = &fstest.MapFile{Data: fmt.Appendln(nil, current)}
	n.files["sys/fs/cgroup"+cgroup+"/pids.max"] = &fstest.MapFile{Data: []byte(limit + "\n")}
}

// addPod adds a pod whose UID and whose container's ID consist of a letter.
func (n *fakeNode) addPod(letter string, current int, limit, containerLimit string) {
	uid := strings.ReplaceAll("xxxxxxxx_xxxx_xxxx_xxxx_xxxxxxxxxxxx", "x", letter)
	cgroup := "/kubepods.slice/kubepods-besteffort.slice/kubepods-besteffort-pod" + uid + ".slice"
	n.set(cgroup, current, limit)
	n.set(cgroup+"/cri-containerd-"+strings.Repeat("0", 64)+".scope", 1, containerLimit)
	n.set(cgroup+"/cri-containerd-"+strings.Repeat(letter, 64)+".scope", current-1, containerLimit)
}

func (n *fakeNode) Pod(uid types.UID) *corev1.Pod {
	p := &corev1.Pod{Spec: corev1.PodSpec{Priority: &n.priority}}
	p.Name = string(uid[7:10])
	if strings.Contains(n.replicas, p.Name[:1]) {
		p.OwnerReferences = []metav1.OwnerReference{{UID: "replicas", Controller: new(true)}}
	}
	return p
}

func (n *fakeNode) SetLimit(_ context.Context, cgroup string, limit int64) error {
	_, uid, _ := strings.Cut(path.Base(cgroup), "-pod")
	n.done = append(n.done, fmt.Sprintf("limit %.1s %d", uid, limit))
	return nil
}

func (n *fakeNode) StopContainer(_ context.Context, id string) error {
	n.done = append(n.done, "stop "+id[:1])
	return nil
}

func (n *fakeNode) Warn(_ context.Context, p *corev1.Pod, reason, _ string) {
	n.done = append(n.done, reason+" "+p.Name)
}

func newGuard(all int, limit int64) (Guard, *fakeNode) {
	n := &fakeNode{files: fstest.MapFS{"sys/fs/cgroup/cgroup.controllers": {}}}
	n.set("/kubepods.slice", all, "2250")
	g := Guard{Node: n, Root: n.files, Cgroup: "/kubepods.slice", Default: limit, lastShortage: &atomic.Pointer[time.Time]{}}
	g.lastShortage.Store(new(time.Now()))
	return g, n
}

func TestPodsGetTheDefaultAndAreReportedNearALimit(t *testing.T) {
	t.Parallel()
	for limit, want := range map[int64][]string{
		1500: {"ProcessLimit a-a", "ProcessLimit b-b", "limit c 1500", "limit c 1500"},
		0:    {"ProcessLimit a-a", "ProcessLimit b-b"},
	} {
		g, n := newGuard(2000, limit)
		n.addPod("a", 1400, "1500", "max")
		n.addPod("b", 451, "1500", "450")
		n.addPod("c", 20, "max", "max")
		n.addPod("d", 10, "700", "max")
		told := warnings{}
		for range 2 {
			if err := g.checkPods(t.Context(), told); err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(n.done, want) {
			t.Errorf("with the default %d: %q, want %q", limit, n.done, want)
		}
	}
}

func TestLargestPodMakesRoomOnlyIfNoneIsLeft(t *testing.T) {
	t.Parallel()
	onlyReported := []string{"ProcessShortage b-b"}
	for name, c := range map[string]struct {
		all, largest int
		limit        int64
		priority     int32
		want         []string
	}{
		"room is left":    {2100, 1500, 1500, 0, nil},
		"none is left":    {2250, 1400, 1500, 0, []string{"limit b 700", "stop b", "ProcessShortage b-b"}},
		"explicit limit":  {2250, 1400, 0, 0, onlyReported},
		"critical pod":    {2250, 1400, 1500, scheduling.SystemCriticalPriority, onlyReported},
		"many small pods": {2250, 100, 1500, 0, onlyReported},
	} {
		g, n := newGuard(c.all, c.limit)
		n.priority = c.priority
		n.addPod("a", 50, "1500", "max")
		n.addPod("b", c.largest, "1500", "max")
		if err := g.makeRoom(t.Context(), warnings{}); err != nil || !slices.Equal(n.done, c.want) {
			t.Errorf("%s: %q, %v; want %q", name, n.done, err, c.want)
		}
	}
}

func TestSmallReplicasMakeRoomBeforeTheLargestPodAndGetTheirLimitBack(t *testing.T) {
	t.Parallel()
	g, n := newGuard(2250, 1500)
	n.replicas = "bcd"
	n.addPod("a", 700, "1500", "max")
	for letter, current := range map[string]int{"b": 500, "c": 600, "d": 450} {
		n.addPod(letter, current, "1500", "max")
	}
	if err := g.makeRoom(t.Context(), warnings{}); err != nil {
		t.Fatal(err)
	}
	n.addPod("c", 10, "300", "max")
	for _, ago := range []time.Duration{0, lowerLimitLasts} {
		g.lastShortage.Store(new(time.Now().Add(-ago)))
		if err := g.checkPods(t.Context(), warnings{}); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"limit c 300", "stop c", "ProcessShortage c-c", "limit c 1500"}; !slices.Equal(n.done, want) {
		t.Errorf("%q, want %q", n.done, want)
	}
}
