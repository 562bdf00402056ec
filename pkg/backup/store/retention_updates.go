package store

import (
	"context"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// keptUpdates is how many snapshots from before unattended upgrades each server keeps.
const keptUpdates = 3

// surplusUpdates returns the names of a server's other snapshots of that kind. The list must start with the
// oldest one. Those of earlier restore generations stay, because no later one has their data.
func surplusUpdates(list []Entry, o origin, cluster string) (names []string) {
	for _, e := range list {
		if e.Problem == "" && e.Cluster == cluster && o.updatedHere(e.Metadata) {
			names = append(names, e.Name)
		}
	}
	return names[:max(len(names)-keptUpdates, 0)]
}

func (o origin) updatedHere(m snapshotfile.Metadata) bool {
	return m.Reason == BeforeUpdate && !m.Pinned && m.Node == o.node && o.current(m)
}

// PruneUpdates deletes old snapshots from before unattended upgrades, but never the one that was just saved.
func (owner Owner) PruneUpdates(saved string) error {
	o, err := originOf(owner)
	if err != nil {
		return err
	}
	list, err := owner.Dir.List()
	if err != nil {
		return err
	}
	for _, name := range surplusUpdates(list, o, owner.Dir.entry(saved).Cluster) {
		if name == saved { // the clock was set back
			continue
		}
		if err := owner.Dir.Delete(name); err != nil {
			return err
		}
	}
	return nil
}

// deleteOldUpdates deletes the copies of the snapshots that PruneUpdates has deleted, once the bucket has
// enough later ones. List has the snapshots in the directory.
func (u *Uploader) deleteOldUpdates(ctx context.Context, b *Bucket, owner Owner, o origin, list []Entry) error {
	local := slices.DeleteFunc(slices.Clone(list), func(e Entry) bool { return !o.updatedHere(e.Metadata) })
	if len(local) < keptUpdates || b.cfg.Retain == 0 {
		return nil
	}
	copies, err := b.List(ctx)
	if err != nil {
		return err
	}
	var uploaded []Entry
	for _, c := range copies {
		if !strings.HasPrefix(c.Name, BeforeUpdate+"-"+owner.Node+"-") {
			continue
		}
		e, err := b.checkedEntry(ctx, c)
		if err != nil {
			return err
		}
		uploaded = append(uploaded, e)
	}
	names := slices.DeleteFunc(surplusUpdates(uploaded, o, local[len(local)-1].Cluster), func(name string) bool {
		return slices.ContainsFunc(local, func(e Entry) bool { return e.Name == name })
	})
	if len(names) == 0 {
		return nil
	}
	if err := u.expire(owner.Paths, list, names); err != nil {
		return err
	}
	return b.delete(ctx, names)
}
