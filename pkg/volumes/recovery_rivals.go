package volumes

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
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

// readReview returns the review of this server's epoch.
func (c *Cluster) readReview(ctx context.Context) (Review, error) {
	r, err := state.Get[Review](ctx, c.Documents, ReviewDocument)
	if c.epoch != nil && c.epoch.ID != "" && r.Epoch != c.epoch.ID { // nodes can ask before the server has stored the review
		r = Review{Gap: copies.Gap{To: c.epoch.At}}
	}
	return r, err
}

// Claimed returns the bound volumes that kelp can back up, and that outlast their pods.
func (f Found) Claimed() []Volume { return slices.DeleteFunc(f.volumes(), Volume.Ephemeral) }

// Responding returns the nodes that have listed their copies. The value is false if a node misses a directory
// that it has had, as when its disk is not mounted yet.
func (f Found) Responding() map[string]bool {
	complete := map[string]bool{}
	for name, node := range f.facts.Nodes {
		if node.Err == nil {
			complete[name] = !slices.ContainsFunc(node.Volumes, func(v volumedir.Volume) bool { return v.State != volumedir.Present })
		}
	}
	return complete
}

// IsAdopted reports whether an administrator has bound another claim to the path of a directory.
func (f Found) IsAdopted(c copies.Copy) bool {
	return c.Kind == copies.Directory && slices.ContainsFunc(f.bound, func(v Volume) bool { return v.PV.Name != c.Volume && v.Path() == c.Path })
}

// KeepRival moves a directory that a restore of the cluster has taken from the claim of a volume to the trash
// of its node. It stays there with a warning until a person chooses or purges it.
func (c *Cluster) KeepRival(ctx context.Context, f Found, v Volume, rival copies.Copy) error {
	if err := c.checkUndone(ctx, v, rival.Node); err != nil {
		return err
	}
	origin := volumedir.Origin{Claim: v.Name(), Reason: volumedir.NodeLost, Shape: v.Shape(), Diverged: true, Forgotten: true}
	if filepath.Base(rival.Path) != v.Directory() {
		origin.Shape = f.shapeFor(rival)
	}
	return c.moveToTrash(ctx, rival.Node, rival.Path, origin)
}
