package volumes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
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

// checkRecreated returns volumedir.ErrRecreated if the entry of a deleted claim stays because that claim has come
// back. It returns another error if that depends on a node that does not respond.
func (c *Cluster) checkRecreated(ctx context.Context, e volumedir.Entry) error {
	found, err := c.FindCopies(ctx, Search{Claim: e.Claim, OnlyTrash: true, Timeout: QuickTimeout})
	if err != nil {
		return err
	}
	for _, former := range found.FormerVolumes()[e.Claim] {
		if former.Entry.ID == e.ID {
			return fmt.Errorf("keep data of %s: %w", e.Claim, volumedir.ErrRecreated)
		}
	}
	listed := found.Of(e.Claim)
	i := slices.IndexFunc(listed, func(other copies.Copy) bool { return other.Entry.ID == e.ID })
	if i < 0 {
		return found.facts.Nodes[e.Shape.Node].Err
	}
	if !listed[i].Entry.IsEmpty() && found.facts.ClaimsByName[e.Claim] == nil { // another trash can show that the claim has come back
		return errors.Join(found.Silent()...)
	}
	return nil
}

// checkLastOfDeleted returns volumedir.ErrLastOfDeleted if an entry that was a spare copy now has the newest data of
// a deleted claim. Its age counts from an earlier event, so it would otherwise go with the claim.
func (c *Cluster) checkLastOfDeleted(ctx context.Context, e volumedir.Entry) error {
	found, err := c.FindCopies(ctx, Search{Claim: e.Claim, OnlyTrash: true, Timeout: QuickTimeout})
	if err != nil {
		return err
	}
	if copies.IsLastOfDeleted(found.facts, found.byClaim, e) {
		return fmt.Errorf("keep data of %s: %w", e.Claim, volumedir.ErrLastOfDeleted)
	}
	if !slices.ContainsFunc(found.Of(e.Claim), func(other copies.Copy) bool { return other.Entry.ID == e.ID }) {
		return errors.Join(found.Silent()...) // the node that asks has not listed the entry in time
	}
	return nil
}
