package save

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestVolumesAreKeptWhileTheirSnapshotMayExist(t *testing.T) {
	t.Parallel()
	dir, unmounted := t.TempDir(), t.TempDir()
	writeFiles(t, map[string]string{dir + "/" + repository.Folder + "/repository/config": "", dir + "/elsewhere" + store.Compressed: ""})
	broken := t.TempDir()
	if err := errors.Join(os.Mkdir(broken+"/"+repository.Folder, 0o700), os.Symlink("loop"+store.Extension, broken+"/loop"+store.Extension)); err != nil {
		t.Fatal(err)
	}
	const bucket = "s3://backups/one"
	p := places{
		server: "one", servers: []string{"one", "two"}, dir: dir, bucket: bucket,
		names: map[string]bool{"listed": true}, seen: map[string]bool{"deleted": true},
	}
	set := func(name, server, path string, age time.Duration) volumes.Set {
		return volumes.Set{Name: name, Location: volumes.Location{Server: server, Path: path}, Finished: noon.Add(-age)}
	}
	const day = 24 * time.Hour
	running, standalone := set("deleted", "one", bucket, day), set("gone", "one", bucket, day)
	running.Finished, standalone.Standalone = time.Time{}, true
	for name, c := range map[string]struct {
		set    volumes.Set
		unused bool
	}{
		"the file exists":                {set("listed", "one", bucket, day), false},
		"the file is gone":               {set("gone", "one", bucket, day), true},
		"the file is being written":      {set("new", "one", bucket, time.Minute), false},
		"the file was just deleted":      {set("deleted", "one", bucket, time.Minute), true},
		"the backup still runs":          {running, false},
		"it never had a file":            {standalone, false},
		"another server may have it":     {set("gone", "two", bucket, day), false},
		"its server is lost":             {set("gone", "lost", bucket, day), true},
		"a bucket that was not listed":   {set("gone", "one", "s3://backups/old", day), false},
		"gone from its directory":        {set("gone", "one", dir, day), true},
		"downloaded a moment ago":        {set("elsewhere", "one", bucket, day), false},
		"the directory cannot be read":   {set("loop", "one", broken, day), false},
		"in another directory":           {set("elsewhere", "one", dir, day), false},
		"the directory is not mounted":   {set("deleted", "one", unmounted, day), false},
		"the directory of a lost server": {set("gone", "lost", dir, day), false},
	} {
		if got := p.unused(c.set, noon); got != c.unused {
			t.Errorf("%s: unused is %t", name, got)
		}
	}
}

func TestVolumesAreForgottenWhenLastCopyOfRecentSnapshotIsGone(t *testing.T) {
	t.Parallel()
	set := volumes.Set{Name: "recent", Location: volumes.Location{Server: "one", Path: "s3://backups"}, Finished: noon}
	p := places{server: "one", dir: t.TempDir(), bucket: set.Location.Path}
	// It is being written, is in the directory, is only in the bucket, and is gone.
	for i, exists := range []bool{false, true, true, false} {
		p.names = map[string]bool{set.Name: exists}
		if got := p.unused(set, noon); got != (i == 3) {
			t.Errorf("in round %d, unused is %t", i, got)
		}
		p.seen = p.written([]volumes.Set{set})
	}
}

// The directory can keep a snapshot for longer than the bucket does, and an upload can fail.
func TestVolumesInBucketStayWhileSnapshotDirectoryIsNotMounted(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	owner := store.Owner{Paths: config.Config{DataDir: t.TempDir()}.Paths(), Node: "one", Dir: store.Dir(dir)}
	set := volumes.Set{Name: "monthly", Location: volumes.Location{Server: "one", Path: "s3://backups"}, Finished: noon}
	isUnused := func() bool {
		at := new(forgetter).placesOf(owner, nil)
		at.bucket = set.Location.Path
		return at.unused(set, noon.Add(24*time.Hour))
	}
	writeFiles(t, map[string]string{dir + "/monthly" + store.Compressed: ""})
	if err := errors.Join(owner.AdoptDir(), owner.MarkDir(), os.Rename(dir, dir+"-disk"), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	if isUnused() {
		t.Error("the bare mount point shows that the snapshot is gone")
	}
	if err := errors.Join(os.Remove(dir), os.Rename(dir+"-disk", dir), owner.Dir.Delete("monthly"+store.Compressed)); err != nil {
		t.Fatal(err)
	}
	if !isUnused() {
		t.Error("the volumes of a deleted snapshot stay")
	}
}
