package containers

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
)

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

// compareUsersOfClaims reports a second pod that writes to the files of a pod. A claim with ReadWriteMany is meant
// for that.
func (x cluster) compareUsersOfClaims(p *corev1.Pod) (list []difference) {
	for _, u := range usesOf(p) {
		other, sameImage := x.otherWriter(p, u)
		if other != nil && !x.mayHaveMode(p.Namespace, u.claim, corev1.ReadWriteMany) {
			list = []difference{describeSharing(u.claim, other, sameImage && x.OwnerOf(other).Kind != "Job" && x.OwnerOf(p).Kind != "Job")}
		}
	}
	return list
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
func writersOf(e observe.Evidence) map[string][]writer {
	pods := e.Cluster.Pods
	writers := map[string][]writer{}
	for i := range pods {
		p := &pods[i]
		for _, u := range usesOf(p) {
			isRunning := func(s corev1.ContainerStatus) bool { return s.Name == u.container && s.State.Running != nil }
			if p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.ContainerStatuses, isRunning) {
				claim := p.Namespace + "/" + u.claim
				writers[claim] = append(writers[claim], writer{use: u, pod: p, workload: e.OwnerOf(p).ID()})
			}
		}
	}
	return writers
}

// otherWriter returns a pod with a running container that can write to the same files, or nil. It prefers a
// pod of the same workload.
func (x cluster) otherWriter(p *corev1.Pod, own use) (found *corev1.Pod, sameImage bool) {
	workload := x.OwnerOf(p).ID()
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

// describeSharing gives a note only to two copies of one application. Different programs often share files.
func describeSharing(claim string, other *corev1.Pod, isCopy bool) difference {
	d := difference{topic: "shared claim", fault: observe.PodName(other) + " can also write to claim " + claim, relevance: possible}
	if isCopy {
		d.headline = "shares claim " + claim + " with another pod of the same image"
		d.advice = []string{"unless the application supports that, run one replica, or give each pod a claim of its own, as a StatefulSet does"}
	}
	return d
}
