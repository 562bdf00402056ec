package node

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelet "k8s.io/kubelet/pkg/types"

	"github.com/kelp-project/kelp/pkg/volumes/internal/runaway"
)

func (m Machine) newGuard() *runaway.Guard {
	warn := func(ctx context.Context, pod corev1.ObjectReference, message string) {
		m.warnOf(ctx, pod, "VolumeFillsDisk", message)
	}
	return runaway.New(runaway.Node{Name: m.Name, Paths: m.Paths, Stop: m.stopWriters, Warn: warn})
}

// AdmitWriter notes that a pod has a volume, and reports whether it may start containers with it.
func (w *Worker) AdmitWriter(pv *corev1.PersistentVolume, pod *corev1.Pod) bool {
	return w.guard.AdmitWriter(pv, pod)
}

// stopWriters gives a task no grace period, because a Job that exits in good order would count as complete.
func (m Machine) stopWriters(ctx context.Context, writers []runaway.Writer, withGrace bool) (stopped []types.UID, _ error) {
	byPod := map[string]runaway.Writer{}
	for _, w := range writers {
		uid := string(w.Pod.UID)
		w.Containers = append(slices.Clone(w.Containers), byPod[uid].Containers...) // a pod can write to several of the volumes
		w.Tasks = append(slices.Clone(w.Tasks), byPod[uid].Tasks...)
		byPod[uid] = w
	}
	writerOf := func(c *cri.Container) runaway.Writer { return byPod[c.Labels[kubelet.KubernetesPodUIDLabel]] }
	choose := func(c *cri.Container) bool {
		writes := slices.Contains(writerOf(c).Containers, c.GetMetadata().GetName())
		if writes {
			stopped = append(stopped, writerOf(c).Pod.UID)
		}
		return writes
	}
	err := m.stopContainers(ctx, choose, func(ctx context.Context, runtime cri.RuntimeServiceClient, c *cri.Container) error {
		if withGrace && !slices.Contains(writerOf(c).Tasks, c.GetMetadata().GetName()) {
			return stopContainer(ctx, runtime, c)
		}
		return killContainer(ctx, runtime, c)
	})
	return stopped, err
}
