package store

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

func TestCopiesOfLostServerExpireWhenReplaced(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	type metadata = snapshotfile.Metadata
	restored, complete := fencing.Epoch{ID: "restored", At: noon, Past: []string{"original"}}, &snapshotfile.Volumes{Count: 2}
	for name, c := range map[string]struct {
		// The lost server saved old before the restore. This server has saved first and newest since then.
		change  func(old, first, newest *metadata)
		deleted bool
	}{
		"it is replaced":            {func(_, _, _ *metadata) {}, true},
		"its server is only down":   {func(old, _, _ *metadata) { old.Node = "two" }, false},
		"it is of another cluster":  {func(old, _, _ *metadata) { old.Cluster = "b" }, false},
		"it has no description":     {func(old, _, _ *metadata) { *old = metadata{} }, false},
		"it is a monthly one":       {func(old, _, _ *metadata) { old.Created = noon.AddDate(0, -1, 0) }, false},
		"it is pinned":              {func(old, _, _ *metadata) { old.Pinned = true }, false},
		"a user has saved it":       {func(old, _, _ *metadata) { old.Reason = OnDemand }, false},
		"it is of another restore":  {func(old, _, _ *metadata) { old.Epoch.ID = "drill" }, false},
		"this machine never ran it": {func(old, _, _ *metadata) { old.Epoch.ID = "original" }, false},
		"too few have followed":     {func(_, first, _ *metadata) { first.Node = "two" }, false},
		"the restore is recent":     {func(_, _, newest *metadata) { newest.Created = noon.Add(2 * day) }, false},
		"the original still runs":   {func(old, _, _ *metadata) { old.Created = noon.Add(time.Hour) }, false},
		"only it has volumes":       {func(old, _, _ *metadata) { old.Volumes = complete }, false},
		"later ones lack a volume": {func(old, first, _ *metadata) {
			old.Volumes, first.Volumes = complete, &snapshotfile.Volumes{Lacking: 1}
		}, false},
		"a later one has them all":   {func(old, first, _ *metadata) { old.Volumes, first.Volumes = complete, complete }, true},
		"its server left afterwards": {func(old, _, newest *metadata) { old.Epoch, newest.Created = restored, noon.Add(2*day) }, true},
	} {
		old := metadata{Cluster: "a", Node: "lost", Reason: Scheduled, Created: noon.Add(-day)}
		first := metadata{Cluster: "a", Node: "one", Reason: Scheduled, Created: noon.Add(day), Epoch: restored}
		newest := first
		newest.Created = noon.Add(8 * day)
		c.change(&old, &first, &newest)

		s := &objectStore{descriptions: map[string]metadata{}}
		for i, m := range []metadata{old, first, newest} {
			key := fmt.Sprint("kelp-", m.Node, "-", i, Compressed)
			s.keys, s.descriptions[key+descriptionSuffix] = append(s.keys, key), m
		}
		want := slices.Clone(s.keys)
		if c.deleted {
			want = want[1:]
		}
		cfg, _ := storeWith(t, s.ServeHTTP)
		cfg.S3.Retain = 2
		cfg.Snapshots.KeepDaily = 0
		b, err := OpenBucket(t.Context(), cfg.S3, noAPI)
		if err != nil {
			t.Fatal(err)
		}
		o := serverOne
		o.epoch, o.former = restored, []string{""}
		cfg.Snapshots.KeepMonthly = 3
		surplus, err := b.surplusOfLost(t.Context(), cfg.Snapshots, o, newest, []string{"one", "two"})
		err = errors.Join(err, b.delete(t.Context(), surplus))
		s.mu.Lock()
		if err != nil || !slices.Equal(s.keys, want) {
			t.Errorf("%s: the bucket has %q, want %q: %v", name, s.keys, want, err)
		}
		s.mu.Unlock()
	}
}
