package outage

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// followsStandby reports whether a pod on a node moves with the standby copy of its claim.
func followsStandby(e observe.Evidence, f fleet, node string, p observe.PlacedPod) bool {
	return f.canFailOver(node) && slices.ContainsFunc(e.Failover.Volumes[node], func(r planning.Rescue) bool {
		return r.TakesOver && !f.Down.Has(r.Pair.Standby) && slices.Contains(p.Claims, r.Name())
	})
}
