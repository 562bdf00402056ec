package planning

import "github.com/kelp-project/kelp/pkg/volumes"

// Planner plans and requests the transfers of the volumes of a cluster.
type Planner struct{ *volumes.Cluster }

// For returns the Planner of a cluster.
func For(cluster *volumes.Cluster) Planner { return Planner{cluster} }
