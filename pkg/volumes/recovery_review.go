package volumes

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// ReviewDocument has the Review of the last restore or reset of the cluster.
const ReviewDocument = "volumes/review"

// Review is the search for volumes that went to another directory in the time that the cluster has
// forgotten. Only the disks of the nodes know of that, so it looks at each node once, however late it returns.
type Review struct {
	Epoch string     `json:"epoch"`
	Gap   copies.Gap `json:"gap"`
	// WantsBackups is set if the user has asked for backups in place of the newest data.
	WantsBackups bool                  `json:"wantsBackups,omitempty"`
	Nodes        map[string]NodeReview `json:"nodes,omitempty"`
}

// NodeReview is the part of a review for a node that has responded.
type NodeReview struct {
	Responded time.Time `json:"responded"` // for the first time since the restore
	Done      bool      `json:"done,omitempty"`
}

// Claimed returns the bound volumes that kelp can back up, and that outlast their pods.
func (f Found) Claimed() []Volume { return slices.DeleteFunc(f.Volumes(), Volume.Ephemeral) }

// Responding returns the nodes that have listed their copies. The value is false if a node misses a directory
// that it has had, as when its disk is not mounted yet.
func (f Found) Responding() map[string]bool {
	complete := map[string]bool{}
	for name, node := range f.Facts.Nodes {
		if node.Err == nil {
			complete[name] = !slices.ContainsFunc(node.Volumes, func(v volumedir.Volume) bool { return v.State != volumedir.Present })
		}
	}
	return complete
}

// IsAdopted reports whether an administrator has bound another claim to the path of a directory.
func (f Found) IsAdopted(c copies.Copy) bool {
	return c.Kind == copies.Directory && slices.ContainsFunc(f.Bound, func(v Volume) bool { return v.PV.Name != c.Volume && v.Path() == c.Path })
}
