package workloads

import (
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// startCause returns why the runtime could not start a container. Its errors about mounts have only paths of
// the host, so the mount is named as the pod has it.
func startCause(p *corev1.Pod, container, message string) string {
	message = innermost(message)
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		for _, m := range c.VolumeMounts {
			if c.Name != container || !strings.Contains(message, fmt.Sprintf("to rootfs at %q", m.MountPath)) {
				continue
			}
			if why := mountFault(p, c, m, message); why != "" {
				return fmt.Sprintf("volume %s cannot be mounted at %s: %s", m.Name, m.MountPath, why)
			}
		}
	}
	return message
}

// mountFault returns the mistake in a mount that has failed with a message, or "".
func mountFault(p *corev1.Pod, c corev1.Container, m corev1.VolumeMount, message string) string {
	wrongType := strings.Contains(message, "not a directory")
	if !wrongType && !strings.Contains(message, "read-only file system") {
		return ""
	}
	for _, outer := range c.VolumeMounts {
		if strings.HasPrefix(path.Clean(m.MountPath), path.Clean(outer.MountPath)+"/") && isReadOnly(p, outer) {
			return fmt.Sprintf("that is inside the read-only volume %s at %s", outer.Name, outer.MountPath)
		}
	}
	if wrongType {
		return "a file is mounted over a directory, or a directory over a file; a single file needs a subPath that exists in the volume"
	}
	return ""
}

func isReadOnly(p *corev1.Pod, m corev1.VolumeMount) bool {
	return m.ReadOnly || slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
		fromAPI := v.ConfigMap != nil || v.Secret != nil || v.Projected != nil || v.DownwardAPI != nil
		return v.Name == m.Name && fromAPI
	})
}
