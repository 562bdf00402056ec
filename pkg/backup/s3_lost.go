package backup

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// serverNames returns the servers of the cluster, including those that are down.
func serverNames(ctx context.Context, documents *state.Store) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, forgetTimeout)
	defer cancel()
	machines, err := registry.List(ctx, documents)
	for _, m := range machines {
		if m.Role == registry.Server && m.State == registry.Joined {
			names = append(names, m.Name)
		}
	}
	return names, err
}

// pruneLost deletes the scheduled copies of former servers that those of this server have replaced.
// Their names have the prefix. Newest is the newest scheduled snapshot of this server.
func (b *Bucket) pruneLost(ctx context.Context, prefix string, o origin, newest snapshotfile.Metadata, servers []string) error {
	list, err := b.List(ctx)
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(c Copy) bool { return !strings.HasPrefix(c.Name, prefix) })
	if !slices.ContainsFunc(list, func(c Copy) bool {
		node := strings.TrimSuffix(strings.TrimPrefix(objectName(c.Name), prefix), "-"+nameTime(c.Name))
		return !slices.Contains(servers, node)
	}) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(b.cfg.Timeout))
	defer cancel()
	all := make([]described, len(list))
	for i, c := range list {
		all[i].name = c.Name
		if all[i].Metadata, err = b.describe(ctx, c.Name); err != nil {
			return err
		}
	}
	for _, name := range replacedCopies(all, o, newest, servers, b.cfg.Retain) {
		if err := b.delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// replacedCopies returns the scheduled copies of former servers after which this server has uploaded at
// least keep of its own. A copy with volumes also needs a later one that lacks none.
func replacedCopies(all []described, o origin, newest snapshotfile.Metadata, servers []string, keep int) (names []string) {
	if keep == 0 || newest.Cluster == "" || !slices.Contains(servers, newest.Node) {
		return nil
	}
	all = slices.DeleteFunc(slices.Clone(all), func(d described) bool { return d.Cluster != newest.Cluster || d.Reason != Scheduled || d.Pinned })
	// A restore or a reset has replaced the data on this machine only. If the other servers still run, they
	// upload later copies.
	inherits := newest.Created.Sub(newest.Epoch.At) >= volumes.InheritAfter && !slices.ContainsFunc(all, func(d described) bool {
		return d.Epoch.ID != newest.Epoch.ID && !d.Created.Before(newest.Epoch.At)
	})
	for _, old := range all {
		inherited := inherits && o.replaced(old.Metadata)
		own := o.current(old.Metadata) || inherited
		if !own || slices.Contains(servers, old.Node) {
			continue
		}
		later, complete := 0, old.Volumes == nil
		for _, d := range all {
			if d.Node == newest.Node && d.Epoch.ID == newest.Epoch.ID && d.Created.After(old.Created) {
				hasAll := d.Volumes != nil && d.Volumes.Lacking == 0
				later, complete = later+1, complete || hasAll
			}
		}
		if later >= keep && complete {
			names = append(names, old.name)
		}
	}
	return names
}
