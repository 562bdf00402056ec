package retention

import "github.com/kelp-project/kelp/pkg/volumes"

// Keeper knows which copies of the volumes of a cluster stay.
type Keeper struct{ *volumes.Cluster }

// For returns the Keeper of a cluster.
func For(cluster *volumes.Cluster) Keeper { return Keeper{cluster} }
