package containers

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
)

// compareWritten reports data that ends with the container or the pod, although the pod has a claim for it.
func (c container) compareWritten() []difference {
	if len(c.files.Written) == 0 {
		return nil
	}
	written := c.files.Written[0]
	unused := c.unusedClaim()
	if unused == "" {
		return nil
	}
	mend := "mount the claim at " + written.Path
	if written.InImage {
		mend = "make the application write to its claim; a mount at " + written.Path + " would hide files of the image"
	}
	return []difference{{
		topic:    "written",
		headline: "keeps data outside its claim, where it has no backup and a restart can delete it",
		fault:    fmt.Sprintf("container %s has written %s to %s, while %s", c.spec.Name, printable.Size(written.Bytes), written.Path, unused),
		advice:   []string{"if that data must last, copy or dump it first, because a change of the pod deletes it; then " + mend},
	}}
}

// unusedClaim says which claim seems to wait for the data of the container, or returns "".
func (c container) unusedClaim() (unused string) {
	if unmounted := podfiles.UnmountedClaims(&c.pod.Spec); len(unmounted) > 0 {
		return "no container mounts claim " + unmounted[0]
	}
	for _, m := range c.spec.VolumeMounts {
		claim := podfiles.VolumeOf(&c.pod.Spec, m).PersistentVolumeClaim
		switch {
		case claim == nil, m.ReadOnly, claim.ReadOnly:
		case c.files.Mounts[m.MountPath].Empty:
			unused = c.describeMount(m) + " is empty"
		default: // an empty claim beside it is for something else, such as uploads or dumps
			return ""
		}
	}
	return unused
}

// compareVolumes reports the claims that no container mounts.
func (x cluster) compareVolumes(p *corev1.Pod) (list []difference) {
	for _, claim := range podfiles.UnmountedClaims(&p.Spec) {
		fault := "the pod has claim " + claim + " in its volumes, but in the volumeMounts of no container"
		list = append(list, difference{topic: "unmounted " + claim, fault: fault, relevance: possible})
	}
	return list
}
