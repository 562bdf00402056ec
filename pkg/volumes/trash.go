package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// purgeBatch is how many IDs one job has. They travel in its URL.
const purgeBatch = 100

// Trash is what the nodes have in their trash.
type Trash struct {
	Entries []Deleted // the oldest first
	// Unknown has an error for each node whose trash could not be listed.
	Unknown []error
}

// Of returns the entries of a claim.
func (t Trash) Of(claim string) []Deleted {
	return slices.DeleteFunc(slices.Clone(t.Entries), func(d Deleted) bool { return d.Claim != claim })
}

// CheckSpare returns an error if an entry is a spare copy of a volume that exists, but no node confirms that this
// volume has its data. A purge deletes such an entry only if a person names it.
func (c *Cluster) CheckSpare(ctx context.Context, d Deleted) error {
	if !d.IsSuperseded() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	err := c.CheckExpiry(ctx, fencing.Epoch{}, d.Entry) // only the data of deleted claims depends on the epoch
	if errors.Is(err, volumedir.ErrLastOfDeleted) {
		return nil
	}
	return err
}

// entriesOf returns the entries in the report of a node. Their IDs end up in commands that users paste.
func entriesOf(node string, reported []Deleted) (list []Deleted) {
	for _, d := range reported {
		d.Node = node
		d.Expires = time.Time{}
		if volumedir.ValidID(d.ID) {
			list = append(list, d)
		}
	}
	return list
}

// ListTrash asks all nodes for their trash. They keep an entry for the duration keep.
func (c *Cluster) ListTrash(ctx context.Context, keep time.Duration) (Trash, error) {
	nodes, err := c.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return Trash{}, fmt.Errorf("list nodes: %w", err)
	}
	answers := fanout.Ask(ctx, nodes.Items, askTimeout, func(ctx context.Context, n corev1.Node) (job.Report, error) {
		return c.askOnce(ctx, n.Name, job.Job{Kind: job.ListTrash})
	})
	var trash Trash
	for _, a := range answers {
		if a.Err != nil {
			trash.Unknown = append(trash.Unknown, fmt.Errorf("list trash of node %s: %w", a.Machine.Name, a.Err))
		}
		for _, d := range entriesOf(a.Machine.Name, a.Value.Trash) {
			if d.Expendable() {
				d.Expires = d.Deleted.Add(keep)
			}
			trash.Entries = append(trash.Entries, d)
		}
	}
	slices.SortFunc(trash.Entries, func(a, b Deleted) int { return cmp.Or(a.Deleted.Compare(b.Deleted), cmp.Compare(a.ID, b.ID)) })
	return trash, ctx.Err()
}

// Purge deletes exactly these entries, with their data. It continues if a node fails. The backups of a deleted
// claim then expire as usual, also if that claim comes back.
func (c *Cluster) Purge(ctx context.Context, entries []Deleted) error {
	ids := map[string][]string{} // by node
	for _, d := range entries {
		ids[d.Node] = append(ids[d.Node], d.ID)
	}
	var failed []error
	var purged []Deleted
	for _, node := range slices.Sorted(maps.Keys(ids)) {
		for batch := range slices.Chunk(ids[node], purgeBatch) {
			if _, err := c.Jobs.Run(ctx, node, job.Job{Kind: job.Purge, IDs: batch}, nil); err != nil {
				failed = append(failed, fmt.Errorf("purge trash of node %s: %w", node, err))
				continue
			}
			for _, d := range entries {
				if d.Node == node && slices.Contains(batch, d.ID) {
					purged = append(purged, d)
				}
			}
		}
	}
	failed = append(failed, c.acceptPurged(ctx, purged))
	return errors.Join(failed...)
}
