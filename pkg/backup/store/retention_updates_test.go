package store

import (
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

func TestOnlyOwnSnapshotsOfUnattendedUpgradesExpire(t *testing.T) {
	t.Parallel()
	entry := func(name string, change func(*Entry)) Entry {
		e := Entry{Name: name, Metadata: snapshotfile.Metadata{Node: "one", Cluster: "ours", Reason: BeforeUpdate}}
		change(&e)
		return e
	}
	same := func(*Entry) {}
	list := []Entry{
		entry("by hand", func(e *Entry) { e.Reason = BeforeUpgrade }),
		entry("other server", func(e *Entry) { e.Node = "two" }),
		entry("other cluster", func(e *Entry) { e.Cluster = "theirs" }),
		entry("before a restore", func(e *Entry) { e.Epoch.ID = "earlier" }),
		entry("1", same), entry("2", same), entry("3", same), entry("4", same),
		entry("damaged", func(e *Entry) { e.Problem = "truncated" }),
	}
	o := origin{node: "one", hasCA: func(string) bool { return true }}
	if got := surplusUpdates(list, o, "ours"); !slices.Equal(got, []string{"1"}) {
		t.Errorf("these expire: %q", got)
	}
}
