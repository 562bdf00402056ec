package voters

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// record implements Nodes and records the calls.
type record []string

func (r *record) Deleted(context.Context) (map[string]bool, error) { return nil, nil }
func (r *record) StillDeleted(_ context.Context, name string) (bool, error) {
	return slices.Contains(*r, "deleted "+name), nil
}
func (r *record) Hold(_ context.Context, name string) error     { return r.add("hold " + name) }
func (r *record) Release(_ context.Context, name string) error  { return r.add("release " + name) }
func (r *record) Delete(_ context.Context, name string) error   { return r.add("delete " + name) }
func (r *record) Evicted(context.Context, string) (bool, error) { return false, nil }
func (r *record) Evict(_ context.Context, name string) error    { return r.add("evict " + name) }
func (r *record) Demote(_ context.Context, name string) error   { return r.add("demote " + name) }

func (r *record) add(what string) error {
	*r = append(*r, what)
	return nil
}

// A deleted Node removes the server from the cluster only if the machine stays unreachable.
// Otherwise the machine registers again.
func TestDeletedNodesOfReachableServersAreReleased(t *testing.T) {
	t.Parallel()
	all := map[string]bool{"one": true, "two": true, "three": true}
	member := func(id uint64, name string, unreachable time.Duration) Member {
		return Member{ID: id, Name: name, Reachable: unreachable == 0, UnreachableFor: unreachable}
	}
	for name, c := range map[string]struct {
		members   []Member
		deleted   map[string]bool
		requested map[uint64]string
		want      []string
		removed   string
	}{
		"none":                          {[]Member{member(1, "one", 0), member(2, "two", 0)}, nil, nil, []string{"hold one", "hold two"}, ""},
		"all of three running servers":  {[]Member{member(1, "one", 0), member(2, "two", 0), member(3, "three", 0)}, all, nil, []string{"release one", "release three", "release two"}, ""},
		"the only server":               {[]Member{member(1, "one", 0)}, map[string]bool{"one": true}, nil, []string{"release one"}, ""},
		"not a member":                  {[]Member{member(1, "one", 0), member(2, "two", 0)}, map[string]bool{"three": true}, nil, []string{"hold one", "hold two", "release three"}, ""},
		"all while one restarts":        {[]Member{member(1, "one", 0), member(2, "two", 0), member(3, "three", deletedNodeGrace)}, all, nil, []string{"release one", "release two"}, ""},
		"all, and one is unreachable":   {[]Member{member(1, "one", 0), member(2, "two", 0), member(3, "three", deletedNodeGrace+1)}, all, nil, []string{"release one", "release two"}, "three"},
		"none, and a requested removal": {[]Member{member(1, "one", 0), member(2, "two", 0), member(3, "three", 0)}, nil, map[uint64]string{3: "three"}, []string{"hold one", "hold three", "hold two"}, "three"},
		"a majority is unreachable":     {[]Member{member(1, "one", 0), member(2, "two", deletedNodeGrace+1), member(3, "three", deletedNodeGrace+1)}, all, nil, []string{"release one"}, ""},
	} {
		var calls record
		v := New(Options{Nodes: &calls})
		if err := v.releaseNodes(t.Context(), c.members, c.deleted); err != nil {
			t.Fatal(err)
		}
		slices.Sort(calls)
		if diff := cmp.Diff(c.want, []string(calls)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		for i := range c.members {
			c.members[i].RemovalReason = removalReason(c.members[i], c.requested, c.deleted, false)
		}
		removed := ""
		for _, a := range Decide(c.members, time.Hour) {
			removed += a.Member.Name
		}
		if removed != c.removed {
			t.Errorf("%s: removed %q, want %q", name, removed, c.removed)
		}
	}
}

// A member is removed if it was evicted, if the user requested it, or if its Node was deleted and
// the machine is gone. Servers without a kubelet have no Node.
func TestRemovalReason(t *testing.T) {
	t.Parallel()
	one := map[string]bool{"one": true}
	for name, c := range map[string]struct {
		unreachable time.Duration
		requested   map[uint64]string
		deleted     map[string]bool
		evicted     bool
		want        bool
	}{
		"reachable":                     {0, nil, nil, false, false},
		"no Node, restarting":           {deletedNodeGrace / 2, nil, nil, false, false},
		"no Node, unreachable for long": {100 * deletedNodeGrace, nil, nil, false, false},
		"deleted Node, reachable":       {0, nil, one, false, false},
		"deleted Node, unreachable":     {deletedNodeGrace + 1, nil, one, false, true},
		"evicted":                       {0, nil, nil, true, true},
		"requested by the user":         {0, map[uint64]string{1: "one"}, nil, false, true},
	} {
		if got := removalReason(Member{ID: 1, Name: "one", UnreachableFor: c.unreachable}, c.requested, c.deleted, c.evicted); (got != "") != c.want {
			t.Errorf("%s: reason %q, want a reason: %v", name, got, c.want)
		}
	}
}

// The list of deleted Nodes can be outdated, and a removed member cannot return.
func TestMembersAreRemovedOnlyIfTheirNodeIsStillDeleted(t *testing.T) {
	t.Parallel()
	v := New(Options{Nodes: &record{"deleted one"}})
	for _, c := range []struct {
		name, reason string
		verb         Verb
		want         bool
	}{{"one", nodeDeleted, Remove, true}, {"two", nodeDeleted, Remove, false}, {"two", "removal requested", Remove, true}, {"two", "", Promote, true}} {
		if got, err := v.confirm(t.Context(), Action{Verb: c.verb, Member: Member{Name: c.name, RemovalReason: c.reason}}); got != c.want || err != nil {
			t.Errorf("%+v: %v, %v", c, got, err)
		}
	}
}
