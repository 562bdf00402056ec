package store

import (
	"fmt"
	"os"
	"testing"
	"time"
)

// many is far more than a directory normally contains: that of two servers without retention for
// years.
const many = 10_000

// Prune deletes only scheduled snapshots of this server, and keeps the configured number. All
// others remain.
func TestPruneWithTenThousandSnapshots(t *testing.T) {
	t.Parallel()
	d := Dir(t.TempDir())
	want := map[string]bool{}
	for i := range many {
		e := entry(fmt.Sprintf("kelp-one-%05d", i), Scheduled, "one", time.Duration(many-i)*time.Hour)
		switch {
		case i%10 == 3:
			e = entry(fmt.Sprintf("kelp-one-two-%05d", i), Scheduled, "one-two", time.Duration(many-i)*time.Hour)
		case i%10 == 7:
			e = entry(fmt.Sprintf("kelp-one-%05d", i), OnDemand, "one", time.Duration(many-i)*time.Hour)
		}
		drop(t, d, e)
		want[e.Name] = e.Reason != Scheduled || e.Node != "one" || i >= many-25 // the newest 25 include 20 of this server
	}
	started := time.Now()
	deleted, err := d.prune(retention{Keep: 20, MaxAge: 1000 * time.Hour}, serverOne, noon)
	if err != nil {
		t.Fatal(err)
	}
	list, err := d.List()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("deleted %d and kept %d in %s", len(deleted), len(list), time.Since(started).Round(time.Millisecond))
	for _, e := range list {
		if !want[e.Name] || e.Problem != "" {
			t.Errorf("%s still exists: %s", e.Name, e.Problem)
		}
		delete(want, e.Name)
	}
	for name, keep := range want {
		if keep {
			t.Errorf("%s was deleted", name)
		}
	}
	files, err := os.ReadDir(string(d))
	if err != nil || len(files) != 2*len(list) {
		t.Errorf("%d files for %d snapshots, %v", len(files), len(list), err)
	}
}
