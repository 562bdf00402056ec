package containers

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/internal/nearest"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
)

const mountElsewhere = "mount the volume at another path, or mount single files with subPath; unlike Docker, Kubernetes copies no files of the image into a volume"

func (c container) compareMounts() (list []difference) {
	for _, m := range c.spec.VolumeMounts {
		kind := c.compareSubPath(m)
		if kind.fault == "" { // a wrong subPath gives a directory, too
			kind = c.compareKind(m)
		}
		for _, d := range []difference{kind, c.compareHidden(m), c.compareAccess(m)} {
			if d.fault != "" {
				d.topic += " " + m.MountPath
				list = append(list, d)
			}
		}
	}
	return list
}

// describeMount names a mount by the object that provides its files.
func (c container) describeMount(m corev1.VolumeMount) string {
	v := podfiles.VolumeOf(&c.pod.Spec, m)
	name := "volume " + m.Name
	switch sources, _ := podfiles.SourcesOf(v); {
	case v.PersistentVolumeClaim != nil:
		name = "claim " + v.PersistentVolumeClaim.ClaimName
	case v.HostPath != nil:
		name = "hostPath " + v.HostPath.Path
	case len(sources) == 1 && v.Projected == nil:
		name = sources[0].Kind + " " + sources[0].Name
	}
	return name + " with the mountPath " + m.MountPath
}

// compareHidden reports files of the image below a mount. Most mounts replace such files on purpose, so only
// an empty volume gets a note.
func (c container) compareHidden(m corev1.VolumeMount) difference {
	seen := c.files.Mounts[m.MountPath]
	if seen.HiddenCount == 0 {
		return difference{}
	}
	names := strings.Join(seen.Hidden, ", ")
	if seen.HiddenCount > len(seen.Hidden) {
		names += " and more"
	}
	d := difference{topic: "hidden", relevance: possible, advice: []string{"if the application needs the hidden files, " + mountElsewhere}}
	d.fault = fmt.Sprintf("%s hides files of the image of container %s: %s", c.describeMount(m), c.spec.Name, names)
	v := podfiles.VolumeOf(&c.pod.Spec, m)
	switch {
	case v.EmptyDir != nil && podfiles.IsScratch(podfiles.PathOf(m)) && !podfiles.IsWithin(podfiles.PathOf(m), "/etc"):
		return difference{} // that is how a container with a read-only root gets its temporary files
	case seen.Empty && v.EmptyDir == nil:
		d.headline = "has an empty volume over files of its image"
	}
	return d
}

// compareKind explains a directory that cannot be mounted, because the image has a file there.
func (c container) compareKind(m corev1.VolumeMount) difference {
	if !c.files.Mounts[m.MountPath].OverFile || !c.failsAt(m) {
		return difference{}
	}
	return difference{
		topic:     "kind",
		fault:     fmt.Sprintf("%s is a directory, but the image of container %s has a file there", c.describeMount(m), c.spec.Name),
		relevance: proven,
		advice:    []string{"to replace a single file, give the mount a subPath that exists in the volume"},
	}
}

// failsAt reports whether the container could not be started because of a mount.
func (c container) failsAt(m corev1.VolumeMount) bool {
	return strings.Contains(c.startError(), fmt.Sprintf("to rootfs at %q", m.MountPath))
}

// compareAccess reports data that the container cannot write. It may only need to read that data.
func (c container) compareAccess(m corev1.VolumeMount) difference {
	seen := c.files.Mounts[m.MountPath]
	claim := podfiles.VolumeOf(&c.pod.Spec, m).PersistentVolumeClaim
	d := difference{topic: "access", relevance: possible}
	switch {
	case seen.Denied != nil:
		const format = "container %s runs as user %d, who cannot write to %s: the directory belongs to user %d, and has the mode %o"
		d.fault = fmt.Sprintf(format, c.spec.Name, seen.Denied.User, c.describeMount(m), seen.Denied.Owner, seen.Denied.Mode)
		d.advice = []string{"if the application writes there, change the owner of the directory or runAsUser; for a claim, set fsGroup"}
	case claim != nil && seen.Empty && (m.ReadOnly || claim.ReadOnly):
		d.fault = fmt.Sprintf("%s is empty, and container %s has it readOnly", c.describeMount(m), c.spec.Name)
	}
	return d
}

// compareSubPath reports a subPath that the ConfigMaps and Secrets of its volume lack. The kubelet then
// mounts an empty directory.
func (c container) compareSubPath(m corev1.VolumeMount) difference {
	subPath := path.Join("/", m.SubPath)
	sources, isComplete := podfiles.SourcesOf(podfiles.VolumeOf(&c.pod.Spec, m))
	if subPath == "/" || !isComplete || len(sources) == 0 {
		return difference{}
	}
	var files []string
	for _, from := range sources {
		keys := c.Cluster.Keys[objects.Name{Kind: from.Kind, Namespace: c.pod.Namespace, Name: from.Name}]
		if !keys.Exists || from.Optional { // a missing object is a broken reference
			return difference{}
		}
		for _, file := range slices.Sorted(maps.Keys(from.Files(keys.Names))) {
			if podfiles.IsWithin(file, subPath) {
				return difference{}
			}
			files = append(files, strings.TrimPrefix(file, "/"))
		}
	}
	d := difference{topic: "subPath", headline: "mounts a subPath that does not exist", relevance: provenIf(c.failsAt(m))}
	d.fault = fmt.Sprintf("%s has no file for the subPath %s, so container %s gets an empty directory when it starts", c.describeMount(m), m.SubPath, c.spec.Name)
	d.advice = []string{"correct the subPath, or add that key and restart the pod"}
	if similar := nearest.Name(m.SubPath, files); similar != "" {
		d.fault += "; the volume has " + similar
	}
	return d
}
