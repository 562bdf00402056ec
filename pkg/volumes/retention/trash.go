package retention

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// idsPerJob is how many IDs one job has. They travel in its URL.
const idsPerJob = 100

// Trash is what the nodes have in their trash.
type Trash struct {
	Entries []volumes.Deleted // the oldest first
	// Unknown has an error for each node whose trash could not be listed.
	Unknown []error
}

// Of returns the entries of a claim.
func (t Trash) Of(claim string) []volumes.Deleted {
	return slices.DeleteFunc(slices.Clone(t.Entries), func(d volumes.Deleted) bool { return d.Claim != claim })
}

// ListTrash asks all nodes for their trash, with its sizes.
func (c Keeper) ListTrash(ctx context.Context) (Trash, error) {
	judged, err := c.JudgeCopies(ctx, volumes.Search{})
	return judged.Trash(), err
}

// Trash returns the entries of all nodes, with their fates.
func (j Judged) Trash() (trash Trash) {
	fates := j.Fates()
	for _, name := range slices.Sorted(maps.Keys(j.Facts.Nodes)) {
		node := j.Facts.Nodes[name]
		if node.Err != nil {
			trash.Unknown = append(trash.Unknown, fmt.Errorf("list trash of node %s: %w", name, node.Err))
		}
		for _, d := range node.Trash {
			d.Fate = fates[copies.ID{Kind: copies.Trash, Node: name, Name: d.ID}]
			if d.Fate.Ends() {
				d.Expires = j.Facts.Now.Add(d.Fate.Left())
			}
			trash.Entries = append(trash.Entries, d)
		}
	}
	slices.SortFunc(trash.Entries, func(a, b volumes.Deleted) int { return cmp.Or(a.Deleted.Compare(b.Deleted), cmp.Compare(a.ID, b.ID)) })
	return trash
}

// Purge deletes exactly these entries, with their data. It continues if a node fails. The backups of a deleted
// claim then expire as usual, also if that claim comes back.
func (c Keeper) Purge(ctx context.Context, entries []volumes.Deleted) error {
	ids := map[string][]string{} // by node
	for _, d := range entries {
		ids[d.Node] = append(ids[d.Node], d.ID)
	}
	var failed []error
	var purged []volumes.Deleted
	for _, node := range slices.Sorted(maps.Keys(ids)) {
		for batch := range slices.Chunk(ids[node], idsPerJob) {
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
