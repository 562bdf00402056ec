package kubelet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelettypes "k8s.io/kubelet/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	kubeletinternal "k8s.io/kubernetes/pkg/kubelet/types"
	"k8s.io/kubernetes/pkg/volume"

	"github.com/kelp-project/kelp/pkg/internal/podclaims"
)

// Kubernetes replaces a pod as soon as it is terminating, and lets all pods of a node share a ReadWriteOnce
// volume. So a database would start on the files that its predecessor is still writing.

// renameWait is how long the first pod of a new workload waits for the deletion of its possible predecessors.
const renameWait = 15 * time.Second

// podSource is what the kubelet knows of its pods. It forgets a pod when its object is gone, which after a
// forced deletion is before its containers end.
type podSource interface {
	GetPods() []*corev1.Pod
	PodCouldHaveRunningContainers(*corev1.Pod) bool
}

// containerSource is the container runtime.
type containerSource interface {
	ListContainers(context.Context, *cri.ContainerFilter) ([]*cri.Container, error)
	ContainerStatus(ctx context.Context, id string, verbose bool) (*cri.ContainerStatusResponse, error)
}

// writers keeps a pod from a volume while a predecessor can write to it. Beyond renameWait, a pod waits only
// for pods that are going away, so pods never wait for each other.
type writers struct {
	// Both are set before the kubelet mounts anything.
	pods    podSource
	runtime containerSource

	mu sync.Mutex
	// holders are the pods that have been given a volume, until they have ended.
	holders map[podVolume]*corev1.Pod
}

// predecessorRuns is the temporaryRefusal that names the pod to wait for.
type predecessorRuns struct {
	pod string
	// mayStay is set if that pod is not known to go away.
	mayStay bool
	// mayMount is set if only the containers should wait, because the mount would hold up other pods.
	mayMount bool
}

// Error implements error.
func (e predecessorRuns) Error() string {
	if e.mayStay {
		return fmt.Sprintf("waiting %s in case pod %s is being replaced, %s", renameWait, e.pod, podclaims.StillWrites)
	}
	return fmt.Sprintf("waiting for pod %s to stop, %s", e.pod, podclaims.StillWrites)
}

// StopsContainers implements temporaryRefusal.
func (predecessorRuns) StopsContainers() bool { return false }

// acquire gives a volume to a pod, or returns why it must wait.
func (w *writers) acquire(ctx context.Context, spec *volume.Spec, pod *corev1.Pod) error {
	pv := spec.PersistentVolume
	if pv == nil || isShared(pv) {
		return nil
	}
	key := podVolume{pod.UID, directoryOf(spec)}
	holders := w.holdersOf(key.dir)
	if holders[pod.UID] == nil && len(writingContainers(pod, pv)) > 0 {
		predecessor, err := w.findPredecessor(ctx, spec, pod, holders)
		if err != nil {
			return fmt.Errorf("find other pods that write to the volume: %w", err)
		}
		if predecessor.pod != "" {
			return predecessor
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.holders == nil {
		w.holders = map[podVolume]*corev1.Pod{}
	}
	w.holders[key] = pod
	return nil
}

// isShared is false for a volume that offers both modes, because its claim may have asked for ReadWriteOnce.
func isShared(pv *corev1.PersistentVolume) bool {
	return slices.Contains(pv.Spec.AccessModes, corev1.ReadWriteMany) && !slices.Contains(pv.Spec.AccessModes, corev1.ReadWriteOnce)
}

// holdersOf returns the holders of one directory. It forgets all pods that have ended.
func (w *writers) holdersOf(dir string) map[types.UID]*corev1.Pod {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.holders, func(_ podVolume, pod *corev1.Pod) bool { return !w.pods.PodCouldHaveRunningContainers(pod) })
	found := map[types.UID]*corev1.Pod{}
	for key, pod := range w.holders {
		if key.dir == dir {
			found[key.pod] = pod
		}
	}
	return found
}

// findPredecessor names a pod that is going away and can still write to a volume, or returns the zero value.
func (w *writers) findPredecessor(ctx context.Context, spec *volume.Spec, pod *corev1.Pod, holders map[types.UID]*corev1.Pod) (none predecessorRuns, _ error) {
	ofNamespace := &cri.ContainerFilter{LabelSelector: map[string]string{kubelettypes.KubernetesPodNamespaceLabel: pod.Namespace}}
	containers, err := w.runtime.ListContainers(ctx, ofNamespace)
	if err != nil {
		return none, err
	}
	byPod := map[types.UID][]*cri.Container{}
	for _, c := range containers {
		uid := types.UID(kubelettypes.GetPodUID(c.Labels))
		byPod[uid] = append(byPod[uid], c)
	}
	own := writingContainers(pod, spec.PersistentVolume)
	for _, c := range byPod[pod.UID] {
		if slices.Contains(own, c.GetMetadata().GetName()) {
			return none, nil // it got the volume before the kubelet started
		}
	}
	stays := map[types.UID]bool{pod.UID: true}
	for _, other := range w.pods.GetPods() {
		if other.DeletionTimestamp != nil {
			continue
		}
		// Until its deletion arrives, the kubelet also restarts the containers of a pod that is being replaced.
		writes := len(writingContainers(other, spec.PersistentVolume)) > 0
		replaces := podclaims.Replaces(pod, other.UID)
		if writes && (replaces || mayStillReplace(pod, other)) && w.pods.PodCouldHaveRunningContainers(other) {
			return predecessorRuns{pod: other.Name, mayStay: !replaces}, nil
		}
		stays[other.UID] = true
	}
	// A pod that is deleted during its start, for example while it pulls an image, still starts its containers.
	for _, uid := range slices.Sorted(maps.Keys(holders)) {
		if !stays[uid] && !haveExited(writingContainers(holders[uid], spec.PersistentVolume), byPod[uid]) {
			return predecessorRuns{pod: holders[uid].Name}, nil
		}
	}
	// Only the runtime knows the pods that were already terminating when the kubelet started.
	for _, uid := range slices.Sorted(maps.Keys(byPod)) {
		if stays[uid] {
			continue
		}
		writes, err := w.anyWrites(ctx, byPod[uid], spec)
		if err != nil {
			return none, err
		}
		if writes {
			return predecessorRuns{pod: kubelettypes.GetPodName(byPod[uid][0].Labels)}, nil
		}
	}
	return none, nil
}

// mayStillReplace counts renameWait from the pod's arrival on this node, whose clock can differ from the server's.
func mayStillReplace(pod, other *corev1.Pod) bool {
	arrived, _ := time.Parse(time.RFC3339Nano, pod.Annotations[kubeletinternal.ConfigFirstSeenAnnotationKey]) // the kubelet sets it
	return podclaims.MayReplace(pod, other.UID) && time.Since(arrived).Abs() < renameWait
}

// writingContainers returns the names of the containers of a pod that can write to a volume.
func writingContainers(pod *corev1.Pod, pv *corev1.PersistentVolume) (names []string) {
	for _, m := range podclaims.Writable(&pod.Spec) {
		if pv.Spec.ClaimRef != nil && m.Claim == pv.Spec.ClaimRef.Name {
			names = append(names, m.Container)
		}
	}
	return names
}

// haveExited reports whether each of the named containers has run, and no longer runs.
func haveExited(names []string, containers []*cri.Container) bool {
	exited := map[string]bool{}
	for _, c := range containers {
		name := c.GetMetadata().GetName()
		if c.State != cri.ContainerState_CONTAINER_EXITED && slices.Contains(names, name) {
			return false
		}
		exited[name] = true
	}
	return !slices.ContainsFunc(names, func(name string) bool { return !exited[name] })
}

// anyWrites reports whether one of the containers may run, and has a writable mount of a volume.
func (w *writers) anyWrites(ctx context.Context, containers []*cri.Container, spec *volume.Spec) (bool, error) {
	for _, c := range containers {
		if c.State == cri.ContainerState_CONTAINER_EXITED || c.State == cri.ContainerState_CONTAINER_CREATED {
			continue // only a holder still starts a container
		}
		response, err := w.runtime.ContainerStatus(ctx, c.Id, false)
		if err != nil {
			return false, err
		}
		for _, m := range response.GetStatus().GetMounts() {
			if !m.Readonly && isSourceOf(m.HostPath, spec) {
				return true, nil
			}
		}
	}
	return false, nil
}

// isSourceOf reports whether the kubelet gives containers a volume, or a subPath of it, through a path.
func isSourceOf(path string, spec *volume.Spec) bool {
	return path == directoryOf(spec) || strings.HasSuffix(path, localMountSuffix(spec)) || strings.Contains(path, "/volume-subpaths/"+spec.Name()+"/")
}

// isWantedByOther reports whether a pod that should run has not been given a volume, and is not known to wait.
func (w *writers) isWantedByOther(spec *volume.Spec, waits func(types.UID) bool) bool {
	claim := spec.PersistentVolume.Spec.ClaimRef
	holders := w.holdersOf(directoryOf(spec))
	usesClaim := func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim.Name
	}
	for _, pod := range w.pods.GetPods() {
		shouldRun := pod.DeletionTimestamp == nil && !podutil.IsPodTerminal(pod)
		wants := pod.Namespace == claim.Namespace && slices.ContainsFunc(pod.Spec.Volumes, usesClaim)
		if shouldRun && wants && holders[pod.UID] == nil && !waits(pod.UID) {
			return true
		}
	}
	return false
}
