package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// sharing is a server whose cluster has a directory.
type sharing struct {
	*backedUp
	dir    Dir
	keeper *Keeper
}

func newSharing(t *testing.T) sharing {
	s := sharing{backedUp: newBackedUp(t), dir: Dir(t.TempDir())}
	s.cfg.S3 = config.Default().S3
	s.cfg.Snapshots = config.Snapshots{SharedDir: string(s.dir), Retain: 2, CheckDataEvery: config.Period(24 * time.Hour)}
	s.restart()
	s.must(s.dir.Mark())
	s.keeper = &Keeper{Now: s.uploader.Now, Servers: func(context.Context) ([]string, error) { return []string{"one", "two"}, nil }}
	return s
}

func (s sharing) tend() {
	s.Helper()
	s.must(s.keeper.Step(s.Context(), OwnerOf(s.cfg)))
}

func (s sharing) hasLayer(layer string) bool {
	blob, err := s.dir.Images(s.cfg.Paths())(s.Context(), digest.FromString(layer))
	if err != nil {
		return false
	}
	defer blob.Close()
	content, err := io.ReadAll(blob)
	return err == nil && string(content) == layer
}

func TestServerSavesOnOwnDiskUnlessDirectoryIsMounted(t *testing.T) {
	t.Parallel()
	cfg := machine(t)
	dir := Dir(filepath.Join(t.TempDir(), "backups"))
	cfg.Snapshots.SharedDir = string(dir)
	expect := func(when string, want string) {
		t.Helper()
		owner := OwnerOf(cfg).Located()
		at, err := OwnerOf(cfg).VolumeLocation(t.Context(), noAPI)
		if err := errors.Join(err, owner.AdoptDir(), owner.MarkDir()); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		if string(owner.Dir) != want || at.Path != want || owner.FallsBack() != (owner.CheckMounted() != nil) {
			t.Errorf("%s: snapshots go to %s and volumes to %s, with the error %v", when, owner.Dir, at.Path, owner.CheckMounted())
		}
	}
	own := cfg.Paths().Snapshots
	expect("without a mount point", own)
	if err := os.Mkdir(string(dir), 0o700); err != nil {
		t.Fatal(err)
	}
	expect("with a bare mount point", own)
	if files, _ := os.ReadDir(string(dir)); len(files) > 0 || OwnerOf(cfg).CheckDir() == nil {
		t.Errorf("the mount point has %v, or passes the check", files)
	}
	if err := os.WriteFile(dir.Path("kelp-old-1"+Compressed), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	expect("with a copy that lacks the marker", string(dir))
	if err := os.Remove(dir.Path(dirMarker)); err != nil {
		t.Fatal(err)
	}
	expect("after the marker has vanished", own)
	expect("at the next look", own)
	if err := dir.Mark(); err != nil {
		t.Fatal(err)
	}
	expect("after the mount", string(dir))
	cfg.Snapshots.Dir = t.TempDir()
	expect("with snapshots.dir", cfg.Snapshots.Dir)
}

func TestDirectoryHasImagesForAsLongAsSnapshotsNeedThem(t *testing.T) {
	t.Parallel()
	s := newSharing(t)
	s.importImage("first")
	old := s.save()
	s.tend()
	s.importImage("second")
	e, err := OwnerOf(s.cfg).Complete(t.Context(), s.save(), nil)
	s.must(errors.Join(err, OwnerOf(s.cfg).VerifyImages(t.Context(), []Entry{e})))
	s.tend()
	if !s.hasLayer("first") || !s.hasLayer("second") {
		t.Fatal("the directory lacks an image")
	}
	s.must(s.dir.Delete(old.Name))
	s.tend()
	if s.hasLayer("first") || !s.hasLayer("second") {
		t.Errorf("after the deletion, it has the first image: %t, the second: %t", s.hasLayer("first"), s.hasLayer("second"))
	}
}

func TestDamagedImageInDirectoryIsReplacedOrReported(t *testing.T) {
	t.Parallel()
	s := newSharing(t)
	s.importImage("layer")
	e := s.save()
	s.tend()
	keys, err := backup.BlobKeys(s.cfg.Paths())
	s.must(err)
	file := s.dir.URL(imagesDir + "/" + keys[0].Name(digest.FromString("layer")))
	damage := func() {
		content, err := os.ReadFile(file)
		s.must(err)
		content[len(content)-1]++
		s.must(errors.Join(os.WriteFile(file, content, 0o600), os.Chtimes(file, s.now, s.now)))
		if OwnerOf(s.cfg).VerifyImages(t.Context(), []Entry{s.dir.entry(e.Name)}) == nil {
			t.Error("the verification passes")
		}
		s.now = s.now.Add(48 * time.Hour)
		s.tend()
	}
	damage()
	if !s.hasLayer("layer") {
		t.Error("the image was not replaced")
	}
	s.must(os.Remove(s.blobFile("layer")))
	damage()
	if s.dir.entry(e.Name).ImagesError() == nil {
		t.Error("the snapshot counts as complete without its image")
	}
}

func TestKeysInDirectoryFollowToken(t *testing.T) {
	t.Parallel()
	s := newSharing(t)
	e := s.save()
	s.tend()
	token, err := SheetToken(s.cfg.Paths())
	s.must(err)
	rotated := token[:len(token)-4] + "aaaa"
	s.must(os.WriteFile(s.cfg.Paths().TokenFile, []byte(rotated+"\n"), 0o600))
	s.tend()
	fresh := machine(t)
	fresh.Token = rotated
	if _, _, err := backup.KeyringOf(fresh).Decrypt(e.Location); err != nil {
		t.Errorf("the new token does not open the older snapshot: %v", err)
	}
	s.must(os.RemoveAll(s.dir.URL(backup.KeysDir)))
	if _, _, err := backup.KeyringOf(fresh).Decrypt(e.Location); !errors.Is(err, bundle.ErrWrongSecret) {
		t.Errorf("without the keys: got %v", err)
	}
}

func TestSnapshotsOfFormerServersAndOwnDiskExpireWhenReplaced(t *testing.T) {
	t.Parallel()
	s := newSharing(t)
	own := Dir(s.cfg.Paths().Snapshots)
	s.must(own.create())
	model := s.save()
	var added int
	add := func(d Dir, node string, change func(*Entry)) string {
		added++
		e := model
		e.Name = fmt.Sprint("kelp-", node, "-", added, Extension)
		e.Node, e.Location, e.Size, e.Created = node, d.Path(e.Name), 0, model.Created.Add(-time.Duration(added)*time.Minute)
		change(&e)
		s.must(errors.Join(os.WriteFile(e.Location, nil, 0o600), e.save()))
		return e.Location
	}
	plain, ofFormat7 := func(*Entry) {}, func(e *Entry) { e.Metadata.Format = 7 }
	expiring := []string{add(s.dir, "gone", plain), add(own, "one", plain)}
	kept := map[string]string{
		"of a server that is down":       add(s.dir, "two", plain),
		"of format 7":                    add(s.dir, "gone", ofFormat7),
		"of format 7 on the own disk":    add(own, "one", ofFormat7),
		"that a person has asked for":    add(s.dir, "gone", func(e *Entry) { e.Reason = OnDemand }),
		"of the original of a restore":   add(s.dir, "gone", func(e *Entry) { e.Epoch = fencing.Epoch{ID: "other"} }),
		"of another cluster in the path": add(s.dir, "gone", func(e *Entry) { e.Cluster = "b" }),
	}
	exists := func(file string) bool { return MayHaveFile(filepath.Dir(file), ObjectName(filepath.Base(file))) }
	s.tend()
	list, err := OwnerOf(s.cfg).List()
	if err != nil || len(list) != added+1 || OwnerOf(s.cfg).DirWith(filepath.Base(expiring[1])) != own {
		t.Fatalf("with one later snapshot, the server has %d of %d: %v", len(list), added+1, err)
	}
	s.save()
	s.tend()
	if slices.ContainsFunc(expiring, exists) {
		t.Errorf("two later snapshots have not replaced %v", expiring)
	}
	for kind, file := range kept {
		if !exists(file) {
			t.Errorf("a snapshot %s was deleted", kind)
		}
	}
}

func TestDrillOnlyReadsDirectory(t *testing.T) {
	t.Parallel()
	s := newSharing(t)
	s.importImage("layer")
	e := s.save()
	before, err := os.ReadDir(string(s.dir))
	s.must(err)
	s.cfg = drill.Restrict(s.cfg)
	s.tend()
	owner := OwnerOf(s.cfg).Located()
	_, err = owner.Complete(t.Context(), e, nil)
	s.must(err)
	if after, _ := os.ReadDir(string(s.dir)); len(after) != len(before) || owner.Dir == s.dir || owner.CheckMounted() != nil {
		t.Errorf("the drill saves in %s, and the directory has %v", owner.Dir, after)
	}
}
