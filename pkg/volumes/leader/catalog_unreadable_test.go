package leader

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
)

func TestPruneKeepsBackupThatOnlyUnreadableCatalogLists(t *testing.T) {
	t.Parallel()
	truncate := func(file string) error { return os.Truncate(file, 20) }
	for name, c := range map[string]struct {
		damage       func(file string) error
		datastoreOld bool
		snapshots    int // in the first repository
		repositories int
	}{
		"truncated":         {truncate, true, 3, 2},
		"missing":           {os.Remove, true, 3, 2},
		"current datastore": {truncate, false, 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.lead(fencing.Epoch{})
			w.provision("data", "agent", "data")
			w.backUp("first", 1)
			w.backUp("second", 1)
			if c.datastoreOld {
				rollBackDisk := w.snapshot()
				w.backUp("third", 1)
				rollBackDisk()
			}
			path := w.onlyRepository().Path()
			must(t, c.damage(filepath.Join(path, catalog.File)))
			w.backUp("next", 1)
			must(t, w.Forget(t.Context(), "first"))
			w.settle()
			w.expectBackups("data", "next", "second")
			expectFiles(t, w.dir.Path+"/volumes/*", c.repositories)
			expectFiles(t, path+"/snapshots/*", c.snapshots)
		})
	}
}
