package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const (
	// listTrashTimeout is how long a node may take to list its trash.
	listTrashTimeout = 3 * measureTrashTimeout
	// purgeBatch is how many IDs one job has. They travel in its URL.
	purgeBatch = 100
)

// Deleted is data in the trash of a node.
type Deleted struct {
	volumedir.Entry
	Node  string `json:"node"`
	Bytes int64  `json:"bytes"` // on the disk, or -1 if the node has not measured it in time
	// Expires is when the node deletes it, unless space is short earlier.
	Expires time.Time `json:"expires,omitzero"`
}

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

// ListTrash asks all nodes for their trash. They keep an entry for the duration keep.
func (c *Cluster) ListTrash(ctx context.Context, keep time.Duration) (Trash, error) {
	nodes, err := c.kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return Trash{}, fmt.Errorf("list nodes: %w", err)
	}
	hasty := c.Jobs
	hasty.Patience = 0
	var mu sync.Mutex
	var trash Trash
	var asking errgroup.Group
	asking.SetLimit(32)
	for _, node := range nodes.Items {
		asking.Go(func() error {
			limited, cancel := context.WithTimeout(ctx, listTrashTimeout)
			defer cancel()
			r, err := hasty.Run(limited, node.Name, job{Kind: jobListTrash}, nil)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				trash.Unknown = append(trash.Unknown, fmt.Errorf("list trash of node %s: %w", node.Name, err))
			}
			for _, d := range r.Trash {
				d.Node, d.Expires = node.Name, d.Deleted.Add(keep)
				trash.Entries = append(trash.Entries, d)
			}
			return nil
		})
	}
	_ = asking.Wait() // none fails
	slices.SortFunc(trash.Entries, func(a, b Deleted) int { return cmp.Or(a.Deleted.Compare(b.Deleted), cmp.Compare(a.ID, b.ID)) })
	return trash, ctx.Err()
}

// Purge deletes exactly these entries, with their data. It continues if a node fails.
func (c *Cluster) Purge(ctx context.Context, entries []Deleted) error {
	ids := map[string][]string{} // by node
	for _, d := range entries {
		ids[d.Node] = append(ids[d.Node], d.ID)
	}
	var failed []error
	for _, node := range slices.Sorted(maps.Keys(ids)) {
		for batch := range slices.Chunk(ids[node], purgeBatch) {
			if _, err := c.Jobs.Run(ctx, node, job{Kind: jobPurge, IDs: batch}, nil); err != nil {
				failed = append(failed, fmt.Errorf("purge trash of node %s: %w", node, err))
			}
		}
	}
	return errors.Join(failed...)
}
