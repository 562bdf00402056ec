package kubelet

import (
	"context"
	"fmt"

	"github.com/containerd/log"
	"github.com/moby/sys/mountinfo"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/volume"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// The PersistentVolumes of earlier versions have the type DirectoryOrCreate, which cannot be changed,
// and no type can tell whether a directory is the right one. So kelp checks a local volume before the
// kubelet mounts it. The kubelet reports an error as an event of the pod, and tries again.

// Names of upstream's volume plugins.
const (
	hostPathPluginName = "kubernetes.io/host-path"
	localPluginName    = "kubernetes.io/local-volume"
)

// guardVolumes makes the plugins for host paths and local volumes reject missing volumes of a storage
// directory.
func guardVolumes(ctx context.Context, plugins []volume.VolumePlugin, storage volumedir.Storage) error {
	g := volumeGuard{storage, log.G(ctx)}
	for i, p := range plugins {
		switch p.GetPluginName() {
		case hostPathPluginName:
			plugins[i] = guardedHostPaths{p, g}
		case localPluginName:
			local, ok := p.(localPlugin)
			if !ok {
				return fmt.Errorf("volume plugin %s has the unexpected type %T", localPluginName, p)
			}
			plugins[i] = guardedLocalVolumes{local, g}
		}
	}
	return nil
}

// volumeGuard checks the volumes of a storage directory.
type volumeGuard struct {
	storage volumedir.Storage
	log     *log.Entry
}

// check returns an error if a path belongs to a volume that pods must not use.
func (g volumeGuard) check(path string) error {
	name, ours := g.storage.NameOf(path)
	if !ours {
		return nil
	}
	v, err := g.storage.Inspect(name)
	if err != nil {
		return err
	}
	if err := v.Err(); err != nil {
		return err
	}
	if err := g.storage.Mark(name); err != nil { // a full disk must not stop the pod
		g.log.WithError(err).WithField("path", v.Path).Warn("failed to mark volume")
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
	guard volumeGuard
}

// NewMounter returns an error if the volume is missing.
func (p guardedHostPaths) NewMounter(spec *volume.Spec, pod *corev1.Pod) (volume.Mounter, error) {
	if err := p.guard.check(directoryOf(spec)); err != nil {
		return nil, err
	}
	mounter, err := p.VolumePlugin.NewMounter(spec, pod)
	if err != nil {
		return nil, err
	}
	return missingVolumeDirectory{mounter, p.guard}, nil
}

// missingVolumeDirectory checks a host path again for each container, because nothing is mounted that
// would keep its disk, and containerd creates missing paths. The kubelet's error has the name of this
// type.
type missingVolumeDirectory struct {
	volume.Mounter
	guard volumeGuard
}

// GetPath returns "" if the volume is missing. Then the kubelet does not create the container.
func (m missingVolumeDirectory) GetPath() string {
	if path := m.Mounter.GetPath(); m.guard.check(path) == nil {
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
	guard volumeGuard
}

// NewMounter returns an error if the volume is missing or held, unless the pod has it mounted already.
// After a restart, the kubelet unmounts a local volume only once it has mounted it again.
func (p guardedLocalVolumes) NewMounter(spec *volume.Spec, pod *corev1.Pod) (volume.Mounter, error) {
	refusal := p.guard.check(directoryOf(spec))
	mounter, err := p.localPlugin.NewMounter(spec, pod)
	if refusal != nil && (err != nil || !isMounted(mounter)) {
		return nil, refusal
	}
	if _, ours := p.guard.storage.NameOf(directoryOf(spec)); err != nil || !ours {
		return mounter, err
	}
	return sharedOwnership{mounter, p.localPlugin, directoryOf(spec)}, nil
}

func isMounted(m volume.Mounter) bool {
	mounted, err := mountinfo.Mounted(m.GetPath())
	return err == nil && mounted
}
