package node

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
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

func (m Machine) stopWriters(ctx context.Context, writers []runaway.Writer, withGrace bool) error {
	writes := func(c *cri.Container) bool {
		return slices.ContainsFunc(writers, func(w runaway.Writer) bool {
			return string(w.Pod.UID) == c.Labels[kubelet.KubernetesPodUIDLabel] && slices.Contains(w.Containers, c.GetMetadata().GetName())
		})
	}
	if withGrace {
		return m.stopContainers(ctx, writes, stopContainer)
	}
	return m.stopContainers(ctx, writes, killContainer)
}
