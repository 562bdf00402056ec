package save

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestSchedulerFollowsMountOfDirectory(t *testing.T) {
	t.Parallel()
	cfg := machine(t)
	cfg.Snapshots.SharedDir = t.TempDir()
	s := NewScheduler(cfg, "", "")
	if _, err := s.locate(); err == nil || !strings.Contains(err.Error(), "its own disk") || string(s.source().Dir) != cfg.Paths().Snapshots {
		t.Errorf("before the mount: %v, and snapshots go to %s", err, s.source().Dir)
	}
	if err := store.Dir(cfg.Snapshots.SharedDir).Mark(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.locate(); err != nil || string(s.source().Dir) != cfg.Snapshots.SharedDir {
		t.Errorf("after it: %v, and snapshots go to %s", err, s.source().Dir)
	}
}

func TestVolumesOfFormerServerExpireOnlyInDirectoryOfCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, repository.Folder), 0o700); err != nil {
		t.Fatal(err)
	}
	drop(t, store.Dir(dir), entry("kept", store.Scheduled, "gone", time.Hour))
	for _, c := range []struct {
		set, server    string
		shared, unused bool
	}{
		{"expired", "gone", true, true},
		{"kept", "gone", true, false},
		{"expired", "two", true, false},
		{"expired", "gone", false, false},
	} {
		at := places{server: "one", servers: []string{"one", "two"}, dir: dir, shared: c.shared}
		set := volumes.Set{Name: c.set, Location: volumes.Location{Server: c.server, Path: dir}, Finished: noon.Add(-24 * time.Hour)}
		if got := at.unused(set, noon); got != c.unused {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
