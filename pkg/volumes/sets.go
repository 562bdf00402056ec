package volumes

import (
	"context"
	"slices"
)

func (r repository) inSet(name string) (Backup, bool) {
	i := slices.IndexFunc(r.Backups, func(b Backup) bool { return b.Set == name })
	if i < 0 {
		return Backup{}, false
	}
	return r.Backups[i], true
}

// InPlace reports whether the location of a set shows one of its repositories, or the set has none.
// Otherwise the location may be a disk that is not mounted, or another store with the same name. Then
// it says nothing about the set's snapshot, either.
func (c *Client) InPlace(ctx context.Context, stores *Stores, set Set) (bool, error) {
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return false, err
	}
	empty := true
	for _, r := range all {
		if _, found := r.inSet(set.Name); !found {
			continue
		}
		empty = false
		found, err := stores.Has(ctx, set.Location, r.Name)
		if found || err != nil {
			return found, err
		}
	}
	return empty, nil
}

// SoFar returns what a set of all volumes has while its backup still runs. It lacks the other volumes
// for the given reason.
func (c *Cluster) SoFar(ctx context.Context, name, reason string) (Set, error) {
	repositories, err := c.Repositories.List(ctx)
	if err != nil {
		return Set{}, err
	}
	all, err := c.volumes(ctx)
	if err != nil {
		return Set{}, err
	}
	done := map[string]Backup{}
	for _, r := range repositories {
		if b, found := r.inSet(name); found {
			done[r.Volume] = b
		}
	}
	set := Set{Name: name}
	for _, v := range all {
		b, found := done[v.pv.Name]
		switch {
		case found:
			set.Volumes++
			set.Bytes += b.Bytes
		case v.wanted():
			set.Lacking = append(set.Lacking, Lack{Claim: v.name(), Node: v.node(), Reason: reason})
		}
	}
	return set, nil
}
