package replicas

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/internal/together"
)

// instance is one replica of an application, or its only one. It can have several claims.
type instance struct {
	// name is that of its pod or workload. It is "" for a claim that all pods of a StatefulSet share.
	name string
	// of is as in Membership.
	of []string
	// images has the names of its images, without registries and versions. It is empty if only its claims exist.
	images []string
}

// mayReplicate reports whether two instances with a common owner can be replicas. An operator can also run
// different programs, such as a database and a cache.
func (a instance) mayReplicate(b instance) bool {
	if a.name == b.name {
		return false
	}
	if len(a.images) == 0 || len(b.images) == 0 {
		return true
	}
	return slices.ContainsFunc(a.images, func(image string) bool { return slices.Contains(b.images, image) })
}

// instances has the instance of each claim, by namespace/name.
type instances map[string]instance

// assign gives an instance the claims that have none yet.
func (all instances) assign(claims []string, to instance) {
	for _, claim := range claims {
		if _, isAssigned := all[claim]; !isAssigned {
			all[claim] = to
		}
	}
}

// instances returns the instance of each claim with a volume. Workloads come before pods, because they
// still name their claims when they are scaled to zero.
func (in inventory) instances() instances {
	users := instances{}
	in.assignTemplates(users)
	in.assignPods(users)
	all := instances{}
	for _, claim := range in.claims {
		name := claim.Namespace + "/" + claim.Name
		user, isUsed := users[name]
		if !isUsed {
			user.name = in.instanceNameOf(claim)
		}
		user.of = slices.Concat(user.of, in.membershipOf(claim).Of)
		if user.name != "" {
			all[name] = user
		}
	}
	return all
}

func (in inventory) assignTemplates(users instances) {
	known := in.claimNames()
	for _, set := range in.sets {
		of := append([]string{statefulSetKey(set.Namespace, set.Name)}, in.membershipOf(set).Of...)
		for ordinal, claims := range together.ClaimsByOrdinal(set, known) {
			users.assign(claims, instance{name: fmt.Sprintf("%s-%d", set.Name, ordinal), of: of, images: imagesOf(set.Spec.Template.Spec)})
		}
	}
	for _, set := range in.sets {
		whole := instance{of: in.membershipOf(set).Of, images: imagesOf(set.Spec.Template.Spec)}
		if len(set.Spec.VolumeClaimTemplates) == 0 {
			whole.name = "StatefulSet " + set.Name
		}
		if len(whole.of) > 0 || whole.name == "" {
			users.assign(together.ClaimsIn(set.Namespace, set.Spec.Template.Spec), whole)
		}
	}
	for _, d := range in.deployments {
		if of := in.membershipOf(d).Of; len(of) > 0 {
			pod := d.Spec.Template.Spec
			users.assign(together.ClaimsIn(d.Namespace, pod), instance{name: "Deployment " + d.Name, of: of, images: imagesOf(pod)})
		}
	}
}

func (in inventory) assignPods(users instances) {
	for _, pod := range in.pods {
		if m := in.membershipOf(pod); len(m.Of) > 0 && !m.SharesClaims {
			users.assign(together.ClaimsIn(pod.Namespace, pod.Spec), instance{name: pod.Name, of: m.Of, images: imagesOf(pod.Spec)})
		}
	}
}

// instanceNameOf returns the instance of a claim that no pod of its owner uses, as in a database that is stopped.
// The claims db-1 and db-1-wal of the owner db belong to db-1. If nothing connects a claim with others, it is an instance.
func (in inventory) instanceNameOf(claim *corev1.PersistentVolumeClaim) string {
	for _, owner := range claim.OwnerReferences {
		upToOrdinal := regexp.MustCompile(`(?:^|-)(` + regexp.QuoteMeta(owner.Name) + `(?:-[^-]+)*?-\d+)(?:-|$)`)
		if match := upToOrdinal.FindStringSubmatch(claim.Name); match != nil {
			return match[1]
		}
	}
	for _, pod := range in.pods {
		if slices.Contains(together.ClaimsIn(pod.Namespace, pod.Spec), claim.Namespace+"/"+claim.Name) {
			return pod.Name
		}
	}
	return claim.Name
}

func imagesOf(pod corev1.PodSpec) (names []string) {
	for _, c := range pod.Containers {
		name, _, _ := strings.Cut(path.Base(c.Image), "@")
		name, _, _ = strings.Cut(name, ":")
		names = append(names, name)
	}
	return names
}
