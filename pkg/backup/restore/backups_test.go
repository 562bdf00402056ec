package restore

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

func TestOnlyLaterBackupsAreAheadOfSnapshot(t *testing.T) {
	t.Parallel()
	snapshot := snapshotfile.Metadata{Created: time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC), Volumes: &snapshotfile.Volumes{Name: "own"}}
	for name, c := range map[string]struct {
		set   string
		after time.Duration
		want  bool
	}{
		"earlier":                        {"other", -time.Minute, false},
		"in the same second":             {"other", time.Second / 2, false},
		"its own, with a clock in front": {"own", time.Minute, false},
		"later":                          {"other", time.Minute, true},
	} {
		if got := isAfter(snapshot, c.set, snapshot.Created.Add(c.after)); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestReportWarnsAboutNewerDataUnlessItIsRolledBack(t *testing.T) {
	t.Parallel()
	for _, rollBack := range []bool{false, true} {
		text := Report{Ahead: []string{"git/data"}, RollBack: rollBack}.String()
		if warns := strings.Contains(text, "repeat these updates right after the start:\n  git/data"); warns == rollBack {
			t.Errorf("with RollBack %v: %s", rollBack, text)
		}
	}
}
