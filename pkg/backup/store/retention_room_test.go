package store

import (
	"fmt"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/pki"
)

// hourly returns a server with the default retention and a scheduled snapshot for each hour of 20 days.
func hourly(t *testing.T, change func(*config.Config)) Owner {
	t.Helper()
	cfg := newServer(t)
	cfg.Snapshots.Dir = t.TempDir()
	change(&cfg)
	hash, err := pki.ClusterHash(cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	for age := range 20 * 24 {
		isLastOfDay := age%24 == 13 // at 23:00
		if age < 24 || isLastOfDay {
			e := entry(fmt.Sprint("kelp-one-", age), Scheduled, cfg.Node.Name, time.Duration(age)*time.Hour)
			e.CAHash = hash
			drop(t, Dir(cfg.Snapshots.Dir), e)
		}
	}
	return OwnerOf(cfg)
}

func TestShorterScheduleKeepsTwoWeeksUnlessMaxAgeIsLower(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		change func(*config.Config)
		oldest time.Duration
	}{
		"defaults":                 {func(*config.Config) {}, 12*day + 13*time.Hour},
		"maxAge":                   {func(c *config.Config) { c.Snapshots.MaxAge = config.Duration(3 * day) }, 2*day + 13*time.Hour},
		"maxAge, and days are set": {func(c *config.Config) { c.Snapshots.MaxAge, c.Repeated.KeepDaily = config.Duration(3*day), true }, 12*day + 13*time.Hour},
		"no days":                  {func(c *config.Config) { c.Snapshots.KeepDaily = 0 }, 19 * time.Hour},
	} {
		owner := hourly(t, c.change)
		if _, err := owner.Dir.Prune(owner, noon); err != nil {
			t.Fatal(err)
		}
		list, err := owner.Dir.List()
		if err != nil {
			t.Fatal(err)
		}
		if got := noon.Sub(list[0].Created); got != c.oldest {
			t.Errorf("%s: the oldest snapshot is %s old, want %s", name, got, c.oldest)
		}
	}
}

func TestOnlySnapshotsThatNoPersonHasAskedToKeepAreExpendable(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*config.Config)
		stay   int
	}{
		"defaults":          {func(*config.Config) {}, 1},
		"retain as default": {func(c *config.Config) { c.Repeated.Retain = true }, 20},
		"retain all":        {func(c *config.Config) { c.Snapshots.Retain = 0 }, 43},
		"days":              {func(c *config.Config) { c.Snapshots.KeepDaily = 5 }, 5},
	} {
		owner := hourly(t, c.change)
		list, err := owner.Dir.List()
		if err != nil {
			t.Fatal(err)
		}
		old, err := owner.Expendable(list, noon)
		if err != nil || len(list)-len(old) != c.stay {
			t.Errorf("%s: %d of %d snapshots are expendable, and %d must stay: %v", name, len(old), len(list), c.stay, err)
		}
	}
}

func TestRoomIsHalfOfWhatWouldBeFreeOnlyBesideTheData(t *testing.T) {
	t.Parallel()
	for room, want := range map[Room]int64{
		{Space: disk.Space{Total: 1000, Free: 500}, Shared: true, Backups: 100}: 200,
		{Space: disk.Space{Total: 1000, Free: 200}, Shared: true, Backups: 300}: -50,
		{Space: disk.Space{Total: 1000, Free: 100}, Shared: true}:               30,
		{Space: disk.Space{Total: 1000, Free: 500}}:                             430,
	} {
		if got := room.Left(); got != want {
			t.Errorf("%+v: %d bytes are left, want %d", room, got, want)
		}
	}
}
