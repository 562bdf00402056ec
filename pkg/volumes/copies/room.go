package copies

import (
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// Room plans the space that one command needs on a node.
type Room struct {
	name       string
	disk       *job.Disk
	candidates []job.Deleted // the oldest first

	// Need is the sum of what Reserve has granted, in bytes. Purges are the entries that make room for it.
	Need   int64
	Purges []job.Deleted
}

// RoomOn returns the Room of a node. It never purges an entry of a claim for which spares is true.
func RoomOn(name string, node Node, spares func(claim string) bool) *Room {
	candidates := slices.DeleteFunc(slices.Clone(node.Trash), func(d job.Deleted) bool { return !d.Expendable() || spares(d.Claim) })
	slices.SortStableFunc(candidates, func(a, b job.Deleted) int { return a.Deleted.Compare(b.Deleted) })
	return &Room{name: name, disk: node.Disk, candidates: candidates}
}

// Reserve adds bytes to the need, and returns the entries that must go for them. If even all of them are
// not enough, it changes nothing and returns an error. A node that has not reported its space decides itself.
func (r *Room) Reserve(bytes int64) ([]job.Deleted, error) {
	if r.disk == nil || r.disk.Total == 0 {
		return nil, nil
	}
	spare := r.disk.Free - r.disk.Reserve
	need := r.Need + max(bytes, 0)
	count := 0
	for ; spare < need && count < len(r.candidates); count++ {
		size := r.candidates[count].Bytes
		if size < 0 { // too large to measure in time
			size = need - spare
		}
		spare += size
	}
	if spare < need {
		return nil, fmt.Errorf("not enough disk space on node %s: %s free, %s needed, and %s must stay free (%w)",
			r.name, printable.Size(r.disk.Free), printable.Size(need), printable.Size(r.disk.Reserve), unix.ENOSPC)
	}
	count = max(count, len(r.Purges))
	added := r.candidates[len(r.Purges):count]
	r.Need = need
	r.Purges = r.candidates[:count]
	return added, nil
}
