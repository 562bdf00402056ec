package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// mountsInterval is the time between looks at the mounts of this node's volumes.
const mountsInterval = time.Minute

// checkMounts reports the data in VOLUMEs of images that reaches no claim, and removes the mounts that the
// kubelet has left.
func (m Machine) checkMounts(ctx context.Context) error {
	m.reportEphemeral(ctx)
	mounts, err := volumedir.At(m.Paths.LocalStorage).ReadMounts()
	if err != nil {
		return err
	}
	health.Report(ctx, health.VolumeHidden, problemsOfHidden(mounts.Hidden()))
	root, err := filepath.EvalSymlinks(m.Paths.KubeletRoot)
	if err != nil {
		return nil // no kubelet has run
	}
	return m.unmountLeftovers(ctx, mounts.Unused(root))
}

func problemsOfHidden(hidden map[string]volumedir.Hidden) error {
	var problems []error
	for _, directory := range slices.Sorted(maps.Keys(hidden)) {
		h := hidden[directory]
		claim := volumedir.ClaimOf(directory)
		problems = append(problems, health.Problem{
			Code: health.VolumeHidden, Object: claim, Cause: "data of claim " + claim + " does not reach its volume: " + h.Cause(), Remedy: h.Remedy(),
		})
	}
	return errors.Join(problems...)
}

// unmountLeftovers removes those of the mounts whose pods have ended. They would block each move, restore
// and deletion of their volumes. The mounts must be read before the pods, or a new pod would seem to be gone.
//
// Upstream (Kubernetes 1.37): after a restart, the kubelet unmounts a local volume only once it has mounted
// it again. If it loses the server before that, the mount stays. Remove it when the local plugin can
// reconstruct its volumes. TestLeftoverMountOfKubeletIsRemoved covers it.
func (m Machine) unmountLeftovers(ctx context.Context, unused []volumedir.PodMount) error {
	if len(unused) == 0 {
		return nil
	}
	client, err := m.API()
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, mountsInterval)
	defer cancel()
	pods, err := client.CoreV1().Pods("").List(limited, metav1.ListOptions{FieldSelector: "spec.nodeName=" + m.Name})
	if err != nil {
		return fmt.Errorf("list pods: %w", err)
	}
	mayRun := map[types.UID]bool{}
	for _, p := range pods.Items {
		mayRun[p.UID] = p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed
	}
	var failed []error
	for _, mount := range unused {
		if mayRun[mount.Pod] {
			continue
		}
		switch err := unix.Unmount(mount.Path, unix.UMOUNT_NOFOLLOW); {
		case errors.Is(err, unix.EINVAL), errors.Is(err, unix.ENOENT): // the kubelet was faster
		case err != nil:
			failed = append(failed, fmt.Errorf("unmount %s: %w", mount.Path, err))
		default:
			log.G(ctx).WithField("path", mount.Path).Info("unmounted volume of a pod that has ended")
		}
	}
	return errors.Join(failed...)
}
