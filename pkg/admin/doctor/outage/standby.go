package outage

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// takesOver reports whether the standby copy of a volume needs no person.
func takesOver(r volumes.Rescue) bool {
	return r.Pair.State == standby.Armed || r.Pair.State == standby.Promoted
}

// followsStandby reports whether a pod on a node moves with the standby copy of its claim.
func followsStandby(e evidence.Evidence, f fleet, node string, p evidence.PlacedPod) bool {
	return f.canFailOver(node) && slices.ContainsFunc(e.Failover.Volumes[node], func(r volumes.Rescue) bool {
		return takesOver(r) && !f.Down.Has(r.Pair.Standby) && slices.Contains(p.Claims, r.Name())
	})
}
