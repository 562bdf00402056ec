package store

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// proofsDocument has the Proof of each server, by its name.
const proofsDocument = "snapshot-checks"

// Publish stores the proof of a server in the cluster state, and removes those of former servers.
func (p Proof) Publish(ctx context.Context, documents *state.Store, server string, servers []string) error {
	return state.Update(ctx, documents, proofsDocument, func(all *map[string]Proof) error {
		next := map[string]Proof{}
		for name, other := range *all {
			if other.URL == p.URL && slices.Contains(servers, name) {
				next[name] = other
			}
		}
		next[server], *all = p, next
		return nil
	})
}

// ClusterProof returns what holds for the copies of all servers.
func ClusterProof(ctx context.Context, documents *state.Store) (sum Proof, err error) {
	all, err := state.Get[map[string]Proof](ctx, documents, proofsDocument)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		p := all[name]
		sum.URL, sum.Problem = p.URL, cmp.Or(sum.Problem, p.Problem)
		sum.Damaged = sum.Damaged || p.Damaged
		if p.Objects > 0 {
			sum.Checked, sum.Read = earlier(sum.Checked, p.Checked), earlier(sum.Read, p.Read)
			sum.Objects, sum.Unread = sum.Objects+p.Objects, sum.Unread+p.Unread
		}
	}
	return sum, err
}
