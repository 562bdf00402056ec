package containers

import (
	"fmt"
	"path"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/workloads"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
)

const recreatePatch = `{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null}}}`

// use is a directory of a claim to which a container can write.
type use struct{ claim, dir, container, image string }

func (u use) overlaps(other use) bool {
	return u.claim == other.claim && (podfiles.IsWithin(u.dir, other.dir) || podfiles.IsWithin(other.dir, u.dir))
}

// usesOf omits mounts with a subPathExpr, which usually gives each pod a directory of its own.
func usesOf(p *corev1.Pod) (list []use) {
	for _, c := range p.Spec.Containers {
		for _, m := range c.VolumeMounts {
			claim := podfiles.VolumeOf(&p.Spec, m).PersistentVolumeClaim
			if claim != nil && !claim.ReadOnly && !m.ReadOnly && m.SubPathExpr == "" {
				list = append(list, use{claim: claim.ClaimName, dir: path.Join("/", m.SubPath), container: c.Name, image: c.Image})
			}
		}
	}
	return list
}

// compareUsersOfClaims reports a second pod that writes to the files of a pod now, or would at the next update.
// A claim with ReadWriteMany is meant for that.
func (x cluster) compareUsersOfClaims(p *corev1.Pod) []difference {
	uses := slices.DeleteFunc(usesOf(p), func(u use) bool { return x.mayHaveMode(p.Namespace, u.claim, corev1.ReadWriteMany) })
	if len(uses) == 0 {
		return nil
	}
	d := x.surgingDeployment(p)
	var list []difference
	for _, u := range uses {
		other, sameImage := x.otherWriter(p, u)
		switch {
		case other == nil:
			continue
		case d != nil && workloads.IDOfPod(other) == workloads.IDOfPod(p):
			return []difference{describeSurge(d, u.claim, other)}
		}
		list = []difference{describeSharing(u.claim, other, sameImage && workloads.OfPod(other).Kind != "Job" && workloads.OfPod(p).Kind != "Job")}
	}
	if d == nil {
		return list
	}
	for _, u := range uses {
		if x.mayHaveMode(p.Namespace, u.claim, corev1.ReadWriteOncePod) {
			return append(list, describeBlockedSurge(d, u.claim))
		}
	}
	return append(list, describeSurge(d, uses[0].claim, nil))
}

// mayHaveMode reports whether a claim has an access mode, or is unknown.
func (x cluster) mayHaveMode(namespace, name string, mode corev1.PersistentVolumeAccessMode) bool {
	c := x.claims[namespace+"/"+name]
	return c == nil || slices.Contains(c.Spec.AccessModes, mode)
}

// writer is a running container that can write to a claim.
type writer struct {
	use
	pod      *corev1.Pod
	workload string
}

// writersOf returns the writers of each claim, by its namespace/name. It omits pods that are being deleted.
func writersOf(pods []corev1.Pod) map[string][]writer {
	writers := map[string][]writer{}
	for i := range pods {
		p := &pods[i]
		for _, u := range usesOf(p) {
			isRunning := func(s corev1.ContainerStatus) bool { return s.Name == u.container && s.State.Running != nil }
			if p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.ContainerStatuses, isRunning) {
				claim := p.Namespace + "/" + u.claim
				writers[claim] = append(writers[claim], writer{use: u, pod: p, workload: workloads.IDOfPod(p)})
			}
		}
	}
	return writers
}

// otherWriter returns a pod with a running container that can write to the same files, or nil. It prefers a
// pod of the same workload.
func (x cluster) otherWriter(p *corev1.Pod, own use) (found *corev1.Pod, sameImage bool) {
	workload := workloads.IDOfPod(p)
	for _, other := range x.writers[p.Namespace+"/"+own.claim] {
		if other.pod == p || !other.overlaps(own) {
			continue
		}
		if found == nil || other.workload == workload {
			found = other.pod
			sameImage = other.image == own.image
		}
	}
	return found, sameImage
}

// surgingDeployment returns the Deployment of a pod if that should have one pod, but starts a new pod before it
// stops the old pod.
func (x cluster) surgingDeployment(p *corev1.Pod) *appsv1.Deployment {
	w := workloads.OfPod(p)
	d := x.deployments[w.Namespace+"/"+w.Name]
	if w.Kind != "Deployment" || d == nil {
		return nil
	}
	update := d.Spec.Strategy.RollingUpdate
	if update == nil || ptr.Deref(d.Spec.Replicas, 1) != 1 {
		return nil
	}
	surge, err := intstr.GetScaledValueFromIntOrPercent(update.MaxSurge, 1, true)
	if err != nil || surge <= 0 {
		return nil
	}
	return d
}

// setRecreate puts the patch first. Server-side apply, as by Helm or the manifests directory, keeps the
// defaults of rollingUpdate, so the API server would reject the manifest.
func setRecreate(d *appsv1.Deployment) string {
	return "set strategy: Recreate, first with this command and then in its manifest: " + suggest.Kubectl(d, "patch", "deployment", d.Name, "-p", recreatePatch)
}

// describeSurge is about the next update if other is nil.
func describeSurge(d *appsv1.Deployment, claim string, other *corev1.Pod) difference {
	if other == nil {
		return difference{
			topic:    "strategy",
			headline: "would run two pods on claim " + claim + " during an update",
			fault:    "its strategy RollingUpdate starts the new pod before it stops the old pod; a lock then blocks the update, or both pods write to the same files",
			advice:   []string{"unless the application supports that, " + setRecreate(d)},
		}
	}
	return difference{
		topic:     "strategy",
		headline:  "runs two pods on claim " + claim + " during its update",
		fault:     fmt.Sprintf("%s also uses claim %s, because the strategy RollingUpdate stops the old pod only when the new pod is ready", evidence.PodName(other), claim),
		relevance: possible,
		advice:    []string{"if the new pod fails on a lock of the old pod, and the old pod may stop at once, " + setRecreate(d)},
	}
}

// describeBlockedSurge is about a claim that the scheduler gives to only one pod.
func describeBlockedSurge(d *appsv1.Deployment, claim string) difference {
	return difference{
		topic:    "strategy",
		headline: "cannot finish an update, because only one pod can use claim " + claim,
		fault:    "the claim has the access mode ReadWriteOncePod, and the strategy RollingUpdate stops the old pod only when the new pod is ready",
		advice:   []string{setRecreate(d)},
	}
}

// describeSharing gives a note only to two copies of one application. Different programs often share files.
func describeSharing(claim string, other *corev1.Pod, isCopy bool) difference {
	d := difference{topic: "shared claim", fault: evidence.PodName(other) + " can also write to claim " + claim, relevance: possible}
	if isCopy {
		d.headline = "shares claim " + claim + " with another pod of the same image"
		d.advice = []string{"unless the application supports that, run one replica, or give each pod a claim of its own, as a StatefulSet does"}
	}
	return d
}
