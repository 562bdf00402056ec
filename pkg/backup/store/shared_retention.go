package store

import "slices"

// sharedSince is the first format in which the directory belongs to the cluster. Before it, a snapshot expired
// only through the retention of its own server and directory, and that remains so for those snapshots.
const sharedSince = 8

// surplusOfFormerServers returns the snapshots of former servers that those of this server have replaced.
func (owner Owner) surplusOfFormerServers(list []Entry, o origin, servers []string) []Entry {
	own := scheduledOn(list, o)
	if len(own) == 0 || !o.current(own[len(own)-1].Metadata) {
		return nil
	}
	return expiring(list, surplusAmong(list, owner.Snapshots, o, own[len(own)-1].Metadata, servers, owner.Snapshots.Retain))
}

// surplusLeftovers returns the snapshots on the server's own disk that those in the directory of the cluster have
// replaced. They expire like those of a server that has left, because their series has ended in the same way.
func (owner Owner) surplusLeftovers(list, leftovers []Entry, o origin) []Entry {
	scheduled := slices.DeleteFunc(slices.Clone(list), func(e Entry) bool {
		return e.Problem != "" || e.Reason != Scheduled || !o.current(e.Metadata)
	})
	if len(scheduled) == 0 {
		return nil
	}
	newest := scheduled[len(scheduled)-1].Metadata
	all := slices.Clone(list)
	for _, e := range leftovers {
		e.Node = "" // the name of no server
		all = append(all, e)
	}
	return expiring(leftovers, surplusAmong(inOrder(all), owner.Snapshots, o, newest, []string{newest.Node}, owner.Snapshots.Retain))
}

// expiring returns the valid snapshots with some names, except for those of earlier formats.
func expiring(list []Entry, names []string) []Entry {
	return slices.DeleteFunc(slices.Clone(list), func(e Entry) bool {
		return e.Problem != "" || e.Metadata.Format < sharedSince || !slices.Contains(names, e.Name)
	})
}
