package kubelet

import (
	"context"

	"github.com/containerd/log"
	kubecontainer "k8s.io/kubernetes/pkg/kubelet/container"

	"github.com/kelp-project/kelp/pkg/node/podlogs"
)

// keepingLogs shows a Keeper each log file when its container has started, and before the kubelet rotates or deletes it.
// An error of the Keeper never stops the kubelet.
type keepingLogs struct {
	kubecontainer.OSInterface
	keep func(path string, isLeaving bool)
}

func keepLogs(ctx context.Context, system kubecontainer.OSInterface, keeper *podlogs.Keeper) keepingLogs {
	return keepingLogs{system, func(path string, isLeaving bool) {
		if err := keeper.Keep(path, isLeaving); err != nil {
			log.G(ctx).WithError(err).WithField("path", path).Warn("failed to keep log of container")
		}
	}}
}

// Symlink is how the kubelet announces the log of a new container in /var/log/containers.
func (k keepingLogs) Symlink(file, link string) error {
	k.keep(file, false)
	return k.OSInterface.Symlink(file, link)
}

// Rename begins a rotation.
func (k keepingLogs) Rename(from, to string) error {
	k.keep(from, false)
	return k.OSInterface.Rename(from, to)
}

// Remove deletes a file of a container.
func (k keepingLogs) Remove(path string) error {
	k.keep(path, true)
	return k.OSInterface.Remove(path)
}

// RemoveAll deletes the directory of a pod.
func (k keepingLogs) RemoveAll(path string) error {
	k.keep(path, true)
	return k.OSInterface.RemoveAll(path)
}
