package kubelet

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelettypes "k8s.io/kubelet/pkg/types"
	kubeletinternal "k8s.io/kubernetes/pkg/kubelet/types"
	"k8s.io/kubernetes/pkg/volume"

	"github.com/kelp-project/kelp/pkg/internal/podclaims"
)

const (
	storedAt  = "/var/lib/kelp/storage/pvc-1_shop_data"
	mountedAt = "/var/lib/kubelet/pods/old/volumes/kubernetes.io~local-volume/pvc-1"
)

// machine is a kubelet and its runtime, on which the pod new follows the pod old.
type machine struct {
	old, next *corev1.Pod
	spec      *volume.Spec
	writers   *writers

	mu         sync.Mutex
	pods       []*corev1.Pod
	ended      []types.UID
	containers []*cri.Container
	mount      *cri.Mount // of the container db
	runtimeErr error
}

func podOnClaim(name string) *corev1.Pod {
	claim := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name)},
		Spec: corev1.PodSpec{
			Volumes:    []corev1.Volume{{Name: "v", VolumeSource: claim}},
			Containers: []corev1.Container{{Name: "db", VolumeMounts: []corev1.VolumeMount{{Name: "v", MountPath: "/data"}}}, {Name: "proxy"}},
		},
	}
}

// newMachine returns a machine on which the old pod is terminating, and still runs.
func newMachine(t *testing.T) *machine {
	t.Helper()
	m := &machine{old: podOnClaim("old"), next: podOnClaim("new"), mount: &cri.Mount{HostPath: mountedAt}}
	m.pods = []*corev1.Pod{m.old, m.next}
	m.spec = volume.NewSpecFromPersistentVolume(&corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: "pvc-1"},
		Spec: corev1.PersistentVolumeSpec{
			AccessModes:            []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			ClaimRef:               &corev1.ObjectReference{Namespace: "shop", Name: "data"},
			PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: storedAt}},
		},
	}, false)
	m.restartKubelet()
	if err := m.writers.acquire(t.Context(), m.spec, m.old); err != nil {
		t.Fatal(err)
	}
	m.run("old", "db")
	m.run("old", "proxy")
	m.old.DeletionTimestamp = &metav1.Time{}
	return m
}

func (m *machine) restartKubelet() { m.writers = &writers{pods: m, runtime: m} }

func (m *machine) delayDeletion() {
	m.old.DeletionTimestamp = nil
	m.next.Annotations = map[string]string{podclaims.Predecessors: "other,old"}
}

func (m *machine) run(pod, name string) {
	m.containers = append(m.containers, &cri.Container{
		Id: name, Metadata: &cri.ContainerMetadata{Name: name}, State: cri.ContainerState_CONTAINER_RUNNING,
		Labels: map[string]string{kubelettypes.KubernetesPodUIDLabel: pod, kubelettypes.KubernetesPodNameLabel: pod},
	})
}

func (m *machine) stopDatabase() {
	m.mu.Lock()
	defer m.mu.Unlock()
	db := m.containers[0]
	m.containers[0] = &cri.Container{Id: db.Id, Metadata: db.Metadata, Labels: db.Labels, State: cri.ContainerState_CONTAINER_EXITED}
}

func (m *machine) GetPods() []*corev1.Pod {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.pods)
}

func (m *machine) PodCouldHaveRunningContainers(pod *corev1.Pod) bool {
	return !slices.Contains(m.ended, pod.UID)
}

func (m *machine) ListContainers(context.Context, *cri.ContainerFilter) ([]*cri.Container, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.containers), m.runtimeErr
}

func (m *machine) ContainerStatus(_ context.Context, id string, _ bool) (*cri.ContainerStatusResponse, error) {
	status := &cri.ContainerStatus{}
	if id == "db" {
		status.Mounts = []*cri.Mount{m.mount}
	}
	return &cri.ContainerStatusResponse{Status: status}, nil
}

func TestPodWaitsOnlyForPredecessorThatCanWrite(t *testing.T) {
	t.Parallel()
	afterRestartAt := func(path string) func(*machine) {
		return func(m *machine) { m.restartKubelet(); m.mount.HostPath = path }
	}
	withModes := func(modes ...corev1.PersistentVolumeAccessMode) func(*machine) {
		return func(m *machine) { m.spec.PersistentVolume.Spec.AccessModes = modes }
	}
	for name, c := range map[string]struct {
		change func(*machine)
		waits  bool
	}{
		"a terminating pod":                         {func(*machine) {}, true},
		"a pod that stays":                          {func(m *machine) { m.old.DeletionTimestamp = nil }, false},
		"a forced deletion":                         {func(m *machine) { m.pods = m.pods[1:] }, true},
		"a forced deletion before a restart":        {func(m *machine) { m.pods = m.pods[1:]; m.restartKubelet() }, true},
		"a deletion that is late":                   {(*machine).delayDeletion, true},
		"the same, between two runs of a container": {func(m *machine) { m.delayDeletion(); m.stopDatabase() }, true},
		"an evicted pod, which nobody deletes":      {func(m *machine) { m.delayDeletion(); m.stopDatabase(); m.ended = []types.UID{"old"} }, false},
		"only a container without the volume runs":  {(*machine).stopDatabase, false},
		"the same after a restart":                  {func(m *machine) { m.stopDatabase(); m.restartKubelet() }, false},
		"a pod that is still starting":              {func(m *machine) { m.containers = nil }, true},
		"a pod that has ended before its start":     {func(m *machine) { m.containers, m.ended = nil, []types.UID{"old"} }, false},
		"a restart":                                 {afterRestartAt(mountedAt), true},
		"a subPath":                                 {afterRestartAt("/var/lib/kubelet/pods/old/volume-subpaths/pvc-1/db/0"), true},
		"a volume of the type hostPath":             {afterRestartAt(storedAt), true},
		"another volume":                            {afterRestartAt(mountedAt + "0"), false},
		"a container that was never started": {func(m *machine) {
			m.containers[0].State, m.ended = cri.ContainerState_CONTAINER_CREATED, []types.UID{"old"}
		}, false},
		"the old pod only reads": {func(m *machine) {
			m.old.Spec.Containers[0].VolumeMounts[0].ReadOnly, m.mount.Readonly = true, true
		}, false},
		"the new pod only reads": {func(m *machine) { m.next.Spec.Containers[0].VolumeMounts[0].ReadOnly = true }, false},
		"only an init container of the new pod writes": {func(m *machine) {
			m.next.Spec.InitContainers, m.next.Spec.Containers = m.next.Spec.Containers[:1], m.next.Spec.Containers[1:]
		}, true},
		"the new pod ran before a restart":                        {func(m *machine) { m.run("new", "db"); m.restartKubelet() }, false},
		"only a container of the new pod without the volume runs": {func(m *machine) { m.run("new", "proxy") }, true},
		"ReadWriteMany":    {withModes(corev1.ReadWriteMany), false},
		"ReadWriteOncePod": {withModes(corev1.ReadWriteOncePod), true},
		"both modes":       {withModes(corev1.ReadWriteOnce, corev1.ReadWriteMany), true},
	} {
		m := newMachine(t)
		c.change(m)
		var want error
		if c.waits {
			want = predecessorRuns{pod: "old"}
		}
		if err := m.writers.acquire(t.Context(), m.spec, m.next); err != want {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
}

func TestPodOfNewWorkloadWaitsBrieflyForOlderWriter(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		arrived   time.Duration
		isDeleted bool
		want      error
	}{
		"at first":                {0, false, predecessorRuns{pod: "old", mayStay: true}},
		"the old pod stays":       {renameWait, false, nil},
		"the old pod was deleted": {renameWait, true, predecessorRuns{pod: "old"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMachine(t)
			if !c.isDeleted {
				m.old.DeletionTimestamp = nil
			}
			m.next.Annotations = map[string]string{
				podclaims.PossiblePredecessors:               "old",
				kubeletinternal.ConfigFirstSeenAnnotationKey: time.Now().Add(-c.arrived).Format(time.RFC3339Nano),
			}
			if err := m.writers.acquire(t.Context(), m.spec, m.next); err != c.want {
				t.Errorf("%s: got %v, want %v", name, err, c.want)
			}
		})
	}
}

func TestSilentRuntimeGivesNoPodTheVolume(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.containers, m.ended, m.runtimeErr = nil, []types.UID{"old"}, errors.New("unavailable")
	if err := m.writers.acquire(t.Context(), m.spec, m.next); !errors.Is(err, m.runtimeErr) {
		t.Errorf("got %v", err)
	}
}

func TestWaitForPredecessorEndsWithItAndYieldsToOtherPods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, root := newMachine(t), t.TempDir()
		if err := os.MkdirAll(filepath.Join(root, "pods", "new"), 0o700); err != nil {
			t.Fatal(err)
		}
		waits := newVolumeWaits(func(context.Context, string, *corev1.PersistentVolume) (bool, error) { return true, nil }, m.writers, root)
		attempt := func(pod *corev1.Pod) <-chan error {
			result := make(chan error, 1)
			go func() {
				_, err := waits.admit(t.Context(), m.spec, pod)
				result <- err
			}()
			synctest.Wait()
			return result
		}
		if first := attempt(m.next); len(first) > 0 || <-first == nil {
			t.Fatal("the first attempt does not wait, or gives the pod no event")
		}
		if _, err := waits.admit(t.Context(), m.spec, nil); err != nil {
			t.Errorf("a container of a pod that has the volume cannot restart: %v", err)
		}

		reader := podOnClaim("reader")
		reader.Spec.Volumes[0].PersistentVolumeClaim.ReadOnly = true
		m.pods = append(m.pods, reader)
		if second := attempt(m.next); len(second) == 0 || <-second != (predecessorRuns{pod: "old", mayMount: true}) {
			t.Fatal("the wait keeps another pod from the volume")
		}
		if err := <-attempt(reader); err != nil {
			t.Fatal(err)
		}

		third := attempt(m.next)
		if len(third) > 0 {
			t.Fatalf("the attempt has not waited: %v", <-third)
		}
		m.stopDatabase()
		if err := <-third; err != nil {
			t.Errorf("after the end of the predecessor: %v", err)
		}
	})
}
