package kubelet

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/moby/sys/mountinfo"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/volume"
)

// The PersistentVolumes of earlier versions have the type DirectoryOrCreate, which cannot be changed,
// and no type can tell whether a directory is the right one. So kelp checks a local volume before the
// kubelet mounts it. The kubelet reports an error as an event of the pod, and tries again.

// Names of upstream's volume plugins.
const (
	hostPathPluginName = "kubernetes.io/host-path"
	localPluginName    = "kubernetes.io/local-volume"
)

// VolumeCheck reports whether a path belongs to a local volume, and returns an error if pods must not
// use it. The PersistentVolume is nil for a host path in a pod.
type VolumeCheck func(ctx context.Context, path string, pv *corev1.PersistentVolume) (ours bool, err error)

// Volumes is what the node knows about its local volumes.
type Volumes interface {
	// CheckVolume is a VolumeCheck.
	CheckVolume(ctx context.Context, path string, pv *corev1.PersistentVolume) (ours bool, err error)
	// AdmitWriter notes that a pod has a volume, and reports whether it may start containers with it.
	AdmitWriter(*corev1.PersistentVolume, *corev1.Pod) bool
}

// volumeGuard is volumeWaits.admit for the plugins, which pass no context.
type volumeGuard func(*volume.Spec, *corev1.Pod) (ours bool, err error)

// guardVolumes makes the plugins for host paths and local volumes reject what waits does not admit.
func guardVolumes(ctx context.Context, plugins []volume.VolumePlugin, waits volumeWaits) error {
	g := func(spec *volume.Spec, pod *corev1.Pod) (bool, error) { return waits.admit(ctx, spec, pod) }
	acquire := func(spec *volume.Spec, pod *corev1.Pod) error { return waits.writers.acquire(ctx, spec, pod) }
	for i, p := range plugins {
		switch p.GetPluginName() {
		case hostPathPluginName:
			plugins[i] = guardedHostPaths{p, g, waits.admitWriter}
		case localPluginName:
			local, ok := p.(localPlugin)
			if !ok {
				return fmt.Errorf("volume plugin %s has the unexpected type %T", localPluginName, p)
			}
			plugins[i] = guardedLocalVolumes{local, g, acquire, waits.admitWriter}
		}
	}
	return nil
}

// directoryOf returns the directory on the node that a volume refers to, or "".
func directoryOf(spec *volume.Spec) string {
	switch pv := spec.PersistentVolume; {
	case spec.Volume != nil && spec.Volume.HostPath != nil:
		return spec.Volume.HostPath.Path
	case pv != nil && pv.Spec.HostPath != nil:
		return pv.Spec.HostPath.Path
	case pv != nil && pv.Spec.Local != nil:
		return pv.Spec.Local.Path
	}
	return ""
}

type guardedHostPaths struct {
	volume.VolumePlugin
	guard       volumeGuard
	admitWriter writerCheck
}

// NewMounter returns an error if the volume is missing.
func (p guardedHostPaths) NewMounter(spec *volume.Spec, pod *corev1.Pod) (volume.Mounter, error) {
	if _, err := p.guard(spec, pod); err != nil {
		return nil, err
	}
	mounter, err := p.VolumePlugin.NewMounter(spec, pod)
	if err != nil {
		return nil, err
	}
	return p.admitWriter.wrap(missingVolumeDirectory{mounter, p.guard, spec}, spec, pod), nil
}

// missingVolumeDirectory checks a host path again for each container, because nothing is mounted that
// would keep its disk, and containerd creates missing paths. The kubelet's error has the name of this
// type.
type missingVolumeDirectory struct {
	volume.Mounter
	guard volumeGuard
	spec  *volume.Spec
}

// GetPath returns "" if the volume is missing. Then the kubelet does not create the container.
func (m missingVolumeDirectory) GetPath() string {
	path := m.Mounter.GetPath()
	if _, err := m.guard(m.spec, nil); err == nil {
		return path
	}
	return ""
}

// localPlugin has all that the kubelet uses of the plugin for local volumes.
type localPlugin interface {
	volume.PersistentVolumePlugin
	volume.BlockVolumePlugin
	volume.DeviceMountableVolumePlugin
	volume.NodeExpandableVolumePlugin
}

type guardedLocalVolumes struct {
	localPlugin
	guard       volumeGuard
	acquire     func(*volume.Spec, *corev1.Pod) error // never waits
	admitWriter writerCheck
}

// NewMounter returns an error if the volume is missing or held, unless the pod has it mounted already.
// After a restart, the kubelet unmounts a local volume only once it has mounted it again.
func (p guardedLocalVolumes) NewMounter(spec *volume.Spec, pod *corev1.Pod) (volume.Mounter, error) {
	ours, refusal := p.guard(spec, pod)
	mounter, err := p.localPlugin.NewMounter(spec, pod)
	if err != nil {
		return nil, cmp.Or(refusal, err)
	}
	predecessor, waits := errors.AsType[predecessorRuns](refusal)
	if refusal != nil && !predecessor.mayMount && !isMounted(mounter) {
		return nil, refusal
	}
	if ours {
		mounter = volumeWithoutLease{sharedOwnership{mounter, p.localPlugin, directoryOf(spec)}, p.guard, spec}
	}
	mounter = p.admitWriter.wrap(mounter, spec, pod)
	if waits {
		mounter = volumeUsedByPreviousPod{mounter, func() error { return p.acquire(spec, pod) }}
	}
	return mounter, nil
}

// NewBlockVolumeMapper returns an error while a predecessor of the pod can write to the device.
func (p guardedLocalVolumes) NewBlockVolumeMapper(spec *volume.Spec, pod *corev1.Pod) (volume.BlockVolumeMapper, error) {
	_, err := p.guard(spec, pod)
	if _, waits := errors.AsType[predecessorRuns](err); waits {
		return nil, err
	}
	return p.localPlugin.NewBlockVolumeMapper(spec, pod)
}

func isMounted(m volume.Mounter) bool {
	mounted, err := mountinfo.Mounted(m.GetPath())
	return err == nil && mounted
}
