package store

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// surplus returns the scheduled copies of a server of a cluster that have the prefix, and exceed a retention.
func (b *Bucket) surplus(ctx context.Context, prefix string, o origin, cluster string, r retention) (names []string, err error) {
	list, err := b.List(ctx)
	list = slices.DeleteFunc(list, func(c Copy) bool {
		return !strings.HasPrefix(c.Name, prefix) || strings.Contains(strings.TrimPrefix(ObjectName(c.Name), prefix), "-")
	})
	if len(list) <= r.Keep {
		return nil, err
	}
	entries := make([]Entry, len(list))
	all := make([]snapshotfile.Metadata, len(list))
	for i, c := range list {
		if entries[i], err = b.checkedEntry(ctx, c); err != nil {
			return nil, err
		}
		all[i] = entries[i].Metadata
	}
	o = o.among(all)
	own := slices.DeleteFunc(entries, func(e Entry) bool { return e.Cluster != cluster || !o.scheduledHere(e.Metadata) })
	for _, e := range r.exceeding(placeFuture(own, time.Now()), time.Time{}) { // copies have no maximum age
		names = append(names, e.Name)
	}
	return names, nil
}

// checkedEntry returns the description of a copy, with a Problem if the copy has another size.
func (b *Bucket) checkedEntry(ctx context.Context, c Copy) (Entry, error) {
	d, err := b.description(ctx, c.Name)
	e := Entry{Name: c.Name, Metadata: d.Metadata, Summary: d.Summary}
	if d.Size != 0 && d.Size != c.Size {
		e.Problem = fmt.Sprintf("copy has %d bytes, want %d", c.Size, d.Size)
	}
	return e, err
}

// delete deletes copies, and then their descriptions.
func (b *Bucket) delete(ctx context.Context, names []string) error {
	for _, name := range names {
		for _, suffix := range []string{"", descriptionSuffix} {
			if err := b.remove(ctx, name+suffix); err != nil {
				return err
			}
		}
	}
	return nil
}

// surplusOfLost returns the scheduled copies of former servers that those of this server have replaced.
// Newest is the newest scheduled snapshot of this server.
func (b *Bucket) surplusOfLost(ctx context.Context, s config.Snapshots, o origin, newest snapshotfile.Metadata, servers []string) ([]string, error) {
	list, err := b.List(ctx)
	prefix := s.Name + "-"
	list = slices.DeleteFunc(list, func(c Copy) bool { return !strings.HasPrefix(c.Name, prefix) })
	if !slices.ContainsFunc(list, func(c Copy) bool {
		node := strings.TrimSuffix(strings.TrimPrefix(ObjectName(c.Name), prefix), "-"+nameTime(c.Name))
		return !slices.Contains(servers, node)
	}) {
		return nil, err
	}
	var all []Entry
	for _, c := range list {
		e, err := b.checkedEntry(ctx, c)
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return surplusAmong(all, s, o, newest, servers, b.cfg.Retain), nil
}

// surplusAmong returns the replacedCopies that no daily, weekly or monthly retention keeps.
func surplusAmong(all []Entry, s config.Snapshots, o origin, newest snapshotfile.Metadata, servers []string, keep int) []string {
	var own []Entry
	for _, e := range all {
		if o.current(e.Metadata) || o.replaced(e.Metadata) {
			own = append(own, e)
		}
	}
	kept := calendarOf(s).keeps(placeFuture(own, time.Now()))
	return slices.DeleteFunc(replacedCopies(all, o, newest, servers, keep), func(name string) bool { return kept[name] })
}

// replacedCopies returns the scheduled copies of former servers after which this server has uploaded at
// least keep complete ones. A copy with volumes also needs a later one with volumes.
func replacedCopies(all []Entry, o origin, newest snapshotfile.Metadata, servers []string, keep int) (names []string) {
	if keep == 0 || newest.Cluster == "" || !slices.Contains(servers, newest.Node) {
		return nil
	}
	all = slices.DeleteFunc(slices.Clone(all), func(d Entry) bool { return d.Cluster != newest.Cluster || d.Reason != Scheduled || d.Pinned })
	// A restore or a reset has replaced the data on this machine only. If the other servers still run, they
	// upload later copies.
	inherits := newest.Created.Sub(newest.Epoch.At) >= volumes.InheritAfter && !slices.ContainsFunc(all, func(d Entry) bool {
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
			if d.Node == newest.Node && d.Epoch.ID == newest.Epoch.ID && d.isSurelyAfter(old) && d.isComplete() {
				later, complete = later+1, complete || d.Volumes != nil
			}
		}
		if later >= keep && complete {
			names = append(names, old.Name)
		}
	}
	return names
}

// isSurelyAfter reports whether the dates and the revisions agree. A clock can go back, and so can a disk.
func (e Entry) isSurelyAfter(other Entry) bool {
	hasFewerWrites := e.Epoch.ID == other.Epoch.ID && e.hasLessThan(other)
	return e.Created.After(other.Created) && !hasFewerWrites
}
