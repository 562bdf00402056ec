package kubelet

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/kubernetes/pkg/volume"
	"k8s.io/utils/lru"
	utilstrings "k8s.io/utils/strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// volumeWaitLimit is below the life of an event, which the end of each wait renews.
	volumeWaitLimit = 30 * time.Minute
	// predecessorWaitLimit is short, because other pods that have ended cannot unmount the volume meanwhile.
	predecessorWaitLimit = time.Minute
	// firstWaitLimit lets most predecessors end before the refusal that gives a pod its event, and the kubelet a pause.
	firstWaitLimit = time.Second
	// maxRefusals limits the pods and volumes whose last refusal is remembered.
	maxRefusals = 1000
)

// temporaryRefusal is an error of a VolumeCheck that ends by itself, as when the volume is back at its path.
type temporaryRefusal interface {
	error
	// StopsContainers reports whether it also holds for a pod that has the volume mounted.
	StopsContainers() bool
}

// volumeWaits lets pods start as soon as their volumes are back. The kubelet doubles its pause after each
// refused mount, up to two minutes. So only a new reason is refused at once, for its event, and the next
// attempt waits.
type volumeWaits struct {
	check    VolumeCheck
	writers  *writers
	podsDir  string
	refusals *lru.Cache // the last text, by podVolume
	// admitWriter may be nil.
	admitWriter writerCheck
}

type podVolume struct {
	pod types.UID
	dir string
}

func newVolumeWaits(check VolumeCheck, w *writers, kubeletRoot string) volumeWaits {
	return volumeWaits{check: check, writers: w, podsDir: filepath.Join(kubeletRoot, "pods"), refusals: lru.New(maxRefusals)}
}

// admit is the VolumeCheck for a mount, and also keeps a pod from the volume of its predecessor. Without a
// pod, it never waits.
func (w volumeWaits) admit(ctx context.Context, spec *volume.Spec, pod *corev1.Pod) (ours bool, err error) {
	dir := directoryOf(spec)
	if pod == nil || pod.Name == "" { // a kubelet that starts knows only the UIDs, and mounts nothing
		return w.check(ctx, dir, spec.PersistentVolume)
	}
	try := func() {
		ours, err = w.check(ctx, dir, spec.PersistentVolume)
		if err == nil {
			err = w.writers.acquire(ctx, spec, pod)
		}
	}
	try()
	key := podVolume{pod.UID, dir}
	limit := volumeWaitLimit
	_, hasPredecessor := errors.AsType[predecessorRuns](err)
	until := poll.Until
	if hasPredecessor {
		limit, until = predecessorWaitLimit, poll.Closely // the application is down from the end of that pod
		if !w.repeats(key, err) && !w.holdsUpOthers(spec, pod) {
			limit = firstWaitLimit
			w.refusals.Add(key, err.Error())
		}
	}
	// The kubelet neither mounts nor unmounts a local volume for other pods during a mount of it.
	if w.repeats(key, err) && (hasPredecessor || !w.isMounted(spec)) {
		_ = until(ctx, limit, func(context.Context) error { // err has the result
			try()
			if !w.repeats(key, err) {
				return nil
			}
			if waiting, ok := errors.AsType[predecessorRuns](err); ok && w.holdsUpOthers(spec, pod) {
				waiting.mayMount = true
				err = waiting
				return nil
			}
			return err
		})
	}
	if err == nil {
		w.refusals.Remove(key)
	} else {
		w.refusals.Add(key, err.Error())
	}
	return ours, err
}

// holdsUpOthers reports whether another pod needs a mount of a local volume, and has no reason to wait. All pods
// share the kubelet's pause after a refused mount, and the refused pod usually gets the next attempt, too.
func (w volumeWaits) holdsUpOthers(spec *volume.Spec, pod *corev1.Pod) bool {
	return spec.PersistentVolume.Spec.Local != nil && w.writers.isWantedByOther(spec, func(other types.UID) bool {
		_, isRefused := w.refusals.Get(podVolume{other, directoryOf(spec)})
		return isRefused || other == pod.UID
	})
}

// repeats reports whether a pod that still exists has been told of a temporary refusal.
func (w volumeWaits) repeats(key podVolume, err error) bool {
	if _, temporary := errors.AsType[temporaryRefusal](err); !temporary {
		return false
	}
	last, _ := w.refusals.Get(key)
	return last == err.Error() && atomicfile.Exists(filepath.Join(w.podsDir, string(key.pod)))
}

// isMounted reports whether any pod has a local volume mounted, even if its directory is gone.
func (w volumeWaits) isMounted(spec *volume.Spec) bool {
	suffix := localMountSuffix(spec)
	mounts, err := mountinfo.GetMounts(nil)
	return err != nil || slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool { return strings.HasSuffix(m.Mountpoint, suffix) })
}

// localMountSuffix is the end of the path at which the kubelet mounts a local volume for a pod.
func localMountSuffix(spec *volume.Spec) string {
	return "/" + utilstrings.EscapeQualifiedName(localPluginName) + "/" + spec.Name()
}

// volumeUsedByPreviousPod is mounted for a pod whose predecessor could still write to it. The kubelet's error has
// the name of this type.
type volumeUsedByPreviousPod struct {
	volume.Mounter
	acquire func() error
}

// GetPath returns "" until the predecessor has ended. Then the kubelet does not create the container.
func (m volumeUsedByPreviousPod) GetPath() string {
	if m.acquire() != nil {
		return ""
	}
	return m.Mounter.GetPath()
}

// volumeWithoutLease checks a mounted volume again for each container.
type volumeWithoutLease struct {
	volume.Mounter
	guard volumeGuard
	spec  *volume.Spec
}

// GetPath returns "" while another node may have the volume. Then the kubelet does not create the container.
func (m volumeWithoutLease) GetPath() string {
	_, err := m.guard(m.spec, nil)
	refusal, temporary := errors.AsType[temporaryRefusal](err)
	if temporary && refusal.StopsContainers() {
		return ""
	}
	return m.Mounter.GetPath()
}
