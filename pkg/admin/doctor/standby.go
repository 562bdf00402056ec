package doctor

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// takesOver reports whether the standby copy of a volume needs no person.
func takesOver(r volumes.Rescue) bool {
	return r.Pair.State == standby.Armed || r.Pair.State == standby.Promoted
}

// followsStandby reports whether a pod on a node moves with the standby copy of its claim.
func followsStandby(e Evidence, f fleet, node string, p placedPod) bool {
	return f.canFailOver(node) && slices.ContainsFunc(e.Failover.volumes[node], func(r volumes.Rescue) bool {
		return takesOver(r) && !f.down.Has(r.Pair.Standby) && slices.Contains(p.claims, r.Name())
	})
}

// claimsOfPod returns the claims of a pod, as namespace/name.
func claimsOfPod(p *corev1.Pod) (claims []string) {
	for _, v := range p.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			claims = append(claims, p.Namespace+"/"+v.PersistentVolumeClaim.ClaimName)
		}
	}
	return claims
}
