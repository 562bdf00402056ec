package volumes

import (
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// QuickTimeout is how long a node may take to list its trash without sizes, if the caller has only a few seconds.
const QuickTimeout = 2 * time.Second

// FormerVolumes returns the volumes of deleted claims whose names have come back with other data, by claim.
func (f Found) FormerVolumes() map[string][]copies.Former {
	return copies.FormerVolumes(f.facts, f.byClaim)
}

// Recreated returns the result of FormerVolumes for the claims that exist, sorted by claim.
func (f Found) Recreated() (list [][]copies.Former) {
	all := f.FormerVolumes()
	for _, claim := range slices.Sorted(maps.Keys(all)) {
		if f.facts.ClaimsByName[claim] != nil {
			list = append(list, all[claim])
		}
	}
	return list
}

// Silent returns an error for each node that has not responded, and is not known to be lost.
func (f Found) Silent() (silent []error) {
	for _, name := range slices.Sorted(maps.Keys(f.facts.Nodes)) {
		if err := f.facts.Nodes[name].Err; err != nil && !f.facts.Lost[name] {
			silent = append(silent, copies.Unasked{Node: name, Cause: err})
		}
	}
	return silent
}

// remembering returns the result of a search, in which each silent node has its answer from an earlier search.
func (f Found) remembering(earlier Found) Found {
	f.facts.Nodes = maps.Clone(f.facts.Nodes)
	for name, node := range f.facts.Nodes {
		if node.Err != nil && !f.facts.Lost[name] {
			node.Trash = earlier.facts.Nodes[name].Trash
			node.Volumes = earlier.facts.Nodes[name].Volumes
			node.Stamps = earlier.facts.Nodes[name].Stamps
			f.facts.Nodes[name] = node
		}
	}
	f.byClaim = copies.List(f.facts)
	return f
}
