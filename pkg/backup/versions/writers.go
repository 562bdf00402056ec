package versions

import (
	"slices"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// role says which objects of a workload a writer stands for.
type role int

const (
	declared role = iota // its template, or a pod without one
	replica              // the pods and Jobs that were made from its template, perhaps from an earlier one
	ended                // its pods and Jobs that have ended
)

// writer is a part of a workload that can write to a claim.
type writer struct {
	workload objects.Entry
	role     role
}

// maxOwners ends a cycle of owner references.
const maxOwners = 8

// writers returns the images that can write to a claim.
func (in state) writers(claim string) map[writer][]string {
	all := map[writer][]string{}
	for _, s := range in.sources {
		containers := s.writing(claim)
		if len(containers) == 0 {
			continue
		}
		workload, template := in.ownersOf(s)
		w := writer{workload: workload}
		switch {
		case template != nil && s.Kind == "ReplicaSet":
			continue // a revision of a Deployment
		case s.ended:
			w.role = ended
		case template != nil:
			w.role = replica
		}
		for _, c := range containers {
			injected := template != nil && !slices.ContainsFunc(template.containers(), func(t corev1.Container) bool { return t.Name == c.Name })
			if !injected {
				all[w] = append(all[w], c.Image)
			}
		}
	}
	return all
}

// ownersOf returns the topmost controller of a source, which can be a custom resource, or else the source
// itself. Template is the nearest controller with a pod template, or nil.
func (in state) ownersOf(s source) (workload objects.Entry, template *source) {
	for range maxOwners {
		if s.owner == nil {
			break
		}
		name := objects.Entry{APIVersion: s.owner.APIVersion, Kind: s.owner.Kind, Namespace: s.Namespace, Name: s.owner.Name}
		owner, known := in.sources[name]
		if !known {
			return name, template
		}
		if template == nil {
			template = &owner
		}
		s = owner
	}
	return s.Entry, template
}

// isTask reports whether a writer is more likely a tool, such as a shell or a backup, than an application.
func (w writer) isTask() bool {
	return w.role == ended || slices.Contains([]string{"Pod", "Job", "CronJob"}, w.workload.Kind)
}

// fullName returns the same text for all spellings of an image.
func fullName(image string) string {
	named, err := reference.ParseDockerRef(image)
	if err != nil {
		return image
	}
	return named.String()
}

// repository returns the name of an image without its version.
func repository(image string) string {
	named, err := reference.ParseDockerRef(image)
	if err != nil {
		return image
	}
	return named.Name()
}

// without returns the images that are not among the others, by a key such as fullName.
func without(images, others []string, key func(string) string) (rest []string) {
	for _, image := range images {
		if !slices.ContainsFunc(others, func(other string) bool { return key(other) == key(image) }) {
			rest = append(rest, image)
		}
	}
	return rest
}
