package outage

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// followsStandby reports whether a pod on a node moves with the standby copy of its claim.
func followsStandby(e evidence.Evidence, f fleet, node string, p evidence.PlacedPod) bool {
	return f.canFailOver(node) && slices.ContainsFunc(e.Failover.Volumes[node], func(r planning.Rescue) bool {
		return r.TakesOver && !f.Down.Has(r.Pair.Standby) && slices.Contains(p.Claims, r.Name())
	})
}
