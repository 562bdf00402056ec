package deletions

import (
	"cmp"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

const (
	// maxBytes limits the snapshots of a server.
	maxBytes = 256 << 20
	// minCost is what the smallest snapshot counts, which limits their number to 8,192.
	minCost = 32 << 10
	// shares is the number of namespaces among which the limit is divided when it is reached.
	shares = 16
)

// cost returns what a snapshot counts towards the limit. One huge namespace must not displace all others.
func (e Entry) cost(limit int64) int64 { return min(max(e.Size, minCost), limit/shares) }

// need says which data depends on a snapshot.
type need int

const (
	unneeded need = iota
	inTrash
	awaited // by a claim that was created again
)

// data has the need of the deleted volumes, by the names of their PersistentVolumes.
type data struct {
	needs map[string]need
	// isComplete is set if all nodes have listed their trash.
	isComplete bool
}

func dataOf(found volumes.Found) data {
	d := data{needs: map[string]need{}, isComplete: len(found.Silent()) == 0}
	for _, node := range found.Facts.Nodes {
		d.isComplete = d.isComplete && !node.DiskAway
	}
	for _, list := range found.ByClaim {
		for _, c := range list {
			if c.Kind == copies.Trash {
				d.needs[c.Volume] = inTrash
			}
		}
	}
	for _, list := range found.FormerVolumes() {
		for _, former := range list {
			d.needs[former.Volume] = awaited
		}
	}
	return d
}

func (d data) needOf(e Entry) (highest need) {
	for _, claim := range e.Claims {
		if claim.Volume != "" {
			highest = max(highest, d.needs[claim.Volume])
		}
	}
	return highest
}

type policy struct {
	now   time.Time
	keep  time.Duration
	limit int64
}

// outdated returns the snapshots to delete, from a list that starts with the oldest. The trash ages by the monotonic
// clock, so a jump of the date deletes no snapshot of data that is still there.
func outdated(list []Entry, d data, p policy) (gone []Entry) {
	var kept []Entry
	for _, e := range list {
		if d.isComplete && d.needOf(e) == unneeded && p.now.Sub(e.Ended) >= p.keep {
			gone = append(gone, e)
		} else {
			kept = append(kept, e)
		}
	}
	return append(gone, excess(kept, d, p.limit)...)
}

// excess returns the snapshots that go because of the limit. It frees a tenth more, so that this is rare. Namespaces
// that use more than their share go first, so that no tenant can displace the snapshots of another.
func excess(list []Entry, d data, limit int64) (gone []Entry) {
	var total int64
	used := map[string]int64{}
	for _, e := range list {
		total += e.cost(limit)
		used[e.Namespace] += e.cost(limit)
	}
	if total <= limit {
		return nil
	}
	rest := slices.Clone(list)
	slices.SortStableFunc(rest, func(a, b Entry) int { return cmp.Compare(worth(a, d), worth(b, d)) })
	for _, share := range []int64{limit / shares, 0} {
		rest = slices.DeleteFunc(rest, func(e Entry) bool {
			if total <= limit-limit/10 || used[e.Namespace] <= share {
				return false
			}
			total -= e.cost(limit)
			used[e.Namespace] -= e.cost(limit)
			gone = append(gone, e)
			return true
		})
		if total <= limit { // the further tenth is not worth the snapshots of others
			break
		}
	}
	return gone
}

// worth orders snapshots: by their need, and then by whether a claim had existed for a day. Test clusters fill the
// limit with claims that live for minutes.
func worth(e Entry, d data) int {
	need := d.needOf(e)
	isEstablished := slices.ContainsFunc(e.Claims, func(c Claim) bool { return c.Volume != "" && e.Created.Sub(c.Created) >= 24*time.Hour })
	switch {
	case need == awaited:
		return 4
	case isEstablished:
		return 2 + int(need)
	}
	return int(need)
}
