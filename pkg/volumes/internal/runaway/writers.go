package runaway

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/podclaims"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Writer is a pod that can write to a volume.
type Writer struct {
	Pod corev1.ObjectReference
	// Containers are the names of those with a writable mount.
	Containers []string
	// Tasks are those of them that count as done if they exit without an error, as many do when they are asked to end.
	Tasks []string

	workload string
}

// volume is one that pods of this node can write to.
type volume struct {
	dir, claim string
	writers    map[types.UID]Writer
}

// AdmitWriter notes that a pod has a volume, and reports whether it may start containers with it. A static hostPath
// is the host's own directory, so it is never held.
func (g *Guard) AdmitWriter(pv *corev1.PersistentVolume, pod *corev1.Pod) bool {
	isOfHost := pv.Spec.HostPath != nil && volumedir.IsStatic(pv)
	isDevice := pv.Spec.VolumeMode != nil && *pv.Spec.VolumeMode == corev1.PersistentVolumeBlock
	if pv.Spec.ClaimRef == nil || isOfHost || isDevice {
		return true
	}
	w := writerOf(pod, pv.Spec.ClaimRef.Name)
	if len(w.Containers) == 0 {
		return true
	}
	dir := filepath.Clean(volumedir.PathOf(pv))
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.volumes[dir] == nil {
		g.volumes[dir] = &volume{dir: dir, writers: map[types.UID]Writer{}}
	}
	v := g.volumes[dir]
	v.claim = pod.Namespace + "/" + pv.Spec.ClaimRef.Name
	if _, isKnown := v.writers[pod.UID]; !isKnown {
		g.changed.Send()
	}
	v.writers[pod.UID] = w
	return !g.holds.of(dir).covers(w)
}

func writerOf(pod *corev1.Pod, claim string) Writer {
	w := Writer{
		Pod:      corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		workload: workloadOf(pod),
	}
	isEphemeral := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Ephemeral != nil && claim == pod.Name+"-"+v.Name })
	for _, m := range podclaims.Writable(&pod.Spec) {
		isOwn := isEphemeral && m.Claim == ""
		if m.Claim == claim || isOwn {
			w.Containers = append(w.Containers, m.Container)
		}
	}
	w.Tasks = slices.DeleteFunc(slices.Clone(w.Containers), func(name string) bool { return alwaysRestarts(pod, name) })
	return w
}

func alwaysRestarts(pod *corev1.Pod, container string) bool {
	for c, kind := range podutil.ContainerIter(&pod.Spec, podutil.InitContainers|podutil.Containers) {
		if c.Name != container {
			continue
		}
		if c.RestartPolicy != nil {
			return *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
		}
		return kind == podutil.Containers && pod.Spec.RestartPolicy == corev1.RestartPolicyAlways
	}
	return false
}

// runOfCronJob matches the time with which a CronJob ends the names of its Jobs.
var runOfCronJob = regexp.MustCompile(`-\d{8,}$`)

// workloadOf returns a name that a pod shares with its successors, also after an update. A node may not read the owners
// of its pods' owners, so it goes by the names that Kubernetes gives them.
func workloadOf(pod *corev1.Pod) string {
	owner := metav1.GetControllerOf(pod)
	if owner == nil {
		return "Pod " + pod.Name
	}
	name := strings.TrimSuffix(owner.Name, "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	if owner.Kind == "Job" {
		name = runOfCronJob.ReplaceAllString(name, "")
	}
	return owner.Kind + " " + name
}

// currentVolumes returns copies of the volumes, sorted by their directories.
func (g *Guard) currentVolumes() (list []volume) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, dir := range slices.Sorted(maps.Keys(g.volumes)) {
		v := *g.volumes[dir]
		v.writers = maps.Clone(v.writers)
		list = append(list, v)
	}
	return list
}

// forgetEnded drops the pods whose directories the kubelet has removed, and the volumes without pods.
func (g *Guard) forgetEnded() {
	for _, v := range g.currentVolumes() {
		for uid := range v.writers {
			if !atomicfile.Exists(filepath.Join(g.node.Paths.KubeletRoot, "pods", string(uid))) {
				g.forget(v.dir, uid)
			}
		}
	}
}

func (g *Guard) forget(dir string, pod types.UID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.volumes[dir].writers, pod)
	if len(g.volumes[dir].writers) == 0 {
		delete(g.volumes, dir)
	}
}
