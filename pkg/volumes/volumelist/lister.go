package volumelist

import "github.com/kelp-project/kelp/pkg/volumes"

// Lister lists the volumes of a cluster.
type Lister struct{ *volumes.Cluster }

// For returns the Lister of a cluster.
func For(cluster *volumes.Cluster) Lister { return Lister{cluster} }
