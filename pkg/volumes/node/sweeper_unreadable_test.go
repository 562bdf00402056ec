package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestEntryWithUnreadableDescriptionStaysUntilPurge(t *testing.T) {
	t.Parallel()
	write := func(content string) func(string) error {
		return func(file string) error { return os.WriteFile(file, []byte(content), 0o600) }
	}
	for name, damage := range map[string]func(file string) error{
		"truncated":      write(`{"reason": "lo`),
		"empty":          write(""),
		"missing":        os.Remove,
		"partly valid":   write(`{"reason": "replaced", "diverged": "yes"}`),
		"unknown reason": write(`{"reason": "of a later release"}`),
	} {
		t.Run(name, func(t *testing.T) {
			s, left := sweeperWith(t, "a")
			entries, err := s.trash.List()
			must(t, err)
			id := entries[0].ID
			must(t, damage(filepath.Join(s.trash.Dir(), id, "entry.json")))
			s.Ask = allowingAll
			s.short = func(string, int64) (bool, error) { return true, nil }
			for _, years := range []int{0, 1} {
				must(t, s.sweep(t.Context(), time.Now().AddDate(years, 0, 0)))
			}
			if len(left()) != 1 {
				t.Fatal("the sweeper deleted the entry")
			}
			must(t, s.trash.Purge(t.Context(), id))
			if len(left()) != 0 {
				t.Error("a purge left the entry")
			}
		})
	}
}

func TestEntryThatBecomesUnreadableAfterItsListingMakesNoRoom(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "a")
	entries, err := s.trash.List()
	must(t, err, os.Truncate(filepath.Join(s.trash.Dir(), entries[0].ID, "entry.json"), 20))
	s.short = func(string, int64) (bool, error) { return true, nil }
	must(t, s.reclaimIfShort(t.Context(), entries[0], mayGo, 0))
	if len(left()) != 1 {
		t.Error("the entry was deleted")
	}
}
