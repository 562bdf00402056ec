package store

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

const oneDay = 24 * time.Hour

func TestImagesStayPrivateAndAsLongAsTheirSnapshots(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	s.cfg.S3.Retain, s.content["images/cat.jpg"] = 2, []byte("of the user")
	layers := []string{strings.Repeat("private!", 16<<10), "private!", ""} // the first one fills two chunks
	for i, layer := range layers {
		s.importImage(layer)
		s.save()
		if f := s.after(0); f.Proof.Problem != "" || !s.hasLayer(layer) || s.hasLayer(layers[0]) != (i < 2) {
			t.Fatalf("after snapshot %d, the bucket has the wrong layers: %+v", i, f)
		}
	}
	s.locked(func() {
		all := fmt.Sprintf("%s", s.content)
		for _, text := range []string{"private!", "example.com", digest.FromString("").Encoded()[:20], "10.50.0.0", "server two"} {
			if strings.Contains(all, text) {
				t.Errorf("the bucket shows %q", text)
			}
		}
		if s.content["images/cat.jpg"] == nil {
			t.Error("a file of the user was deleted")
		}
	})
}

func TestNoImageIsDeletedThatASnapshotMayNeed(t *testing.T) {
	t.Parallel()
	blob, name := strings.Repeat("a", 32)+".age", "a"+Extension
	needs := description{Entry{Metadata: snapshotfile.Metadata{Cluster: "other"}}, map[string]int64{blob: 1}}
	for why, in := range map[string]inventory{
		"is of another cluster": {files: map[string]Copy{name: {}}, described: map[string]description{name: needs}},
		"is being uploaded":     {files: map[string]Copy{name + descriptionSuffix: {Copied: noon}}, described: map[string]description{name: needs}},
		"has no description":    {files: map[string]Copy{name: {}}, described: map[string]description{name: {}}},
	} {
		in.images = map[string]Copy{blob: {}}
		if len(in.unused(serverOne, "", noon)) > 0 {
			t.Errorf("deleted the image of a snapshot that %s", why)
		}
	}
}

func TestLossesInTheBucketAreReportedAndRepaired(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	s.importImage("layer")
	e := s.save()
	s.after(0)
	keys, _ := backup.BlobKeys(s.cfg.Paths())
	blob := "images/" + keys[0].Name(digest.FromString("layer"))
	flip := func(name string) func() { return func() { s.content[name][len(s.content[name])-1]++ } }
	for name, c := range map[string]struct {
		fault  func()
		within time.Duration
	}{
		"an emptied folder":     {func() { clear(s.content) }, oneDay},
		"a missing layer":       {func() { delete(s.content, blob) }, oneDay},
		"a missing description": {func() { delete(s.content, e.Name+descriptionSuffix) }, oneDay},
		"a truncated snapshot":  {func() { s.content[e.Name] = s.content[e.Name][1:] }, oneDay},
		"a changed snapshot":    {flip(e.Name), 30 * oneDay},
		"a changed layer":       {flip(blob), 30 * oneDay},
	} {
		s.locked(c.fault)
		s.restart()
		if f := s.after(c.within); f.Proof.Problem == "" {
			t.Errorf("%s is not reported: %+v", name, f)
		}
		f := s.after(oneDay)
		valid, err := OwnerOf(s.cfg).VerifyCopies(t.Context(), s.uploader.bucket, []Entry{s.uploader.Dir.entry(e.Name)})
		if f.Proof.Problem != "" || f.Proof.Unread > 0 || f.Proof.Objects != 4 || len(valid) != 1 {
			t.Fatalf("%s is not repaired: %+v, %v", name, f, err)
		}
	}
	s.locked(func() { s.cut = true })
	if f := s.after(30 * oneDay); f.Proof.Problem != "" || f.Unchecked == nil {
		t.Errorf("a broken download must be neither damage nor a proof: %+v", f)
	}
}

func TestTruncatedCopyReplacesNoOlderCopy(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	older := s.save()
	s.after(0)
	newer := s.save()
	s.after(0)
	surplus := func() []string {
		names, err := s.uploader.bucket.surplus(t.Context(), "kelp-one-", serverOne, "a", retention{Keep: 1})
		s.must(err)
		return names
	}
	if got := surplus(); len(got) != 1 || got[0] != older.Name {
		t.Fatalf("with two intact copies, the surplus is %q", got)
	}
	s.locked(func() { s.content[newer.Name] = s.content[newer.Name][1:] })
	if got := surplus(); len(got) > 0 {
		t.Errorf("the newer copy is truncated, and the surplus is %q", got)
	}
}

func TestDataIsReadOnlyAsOftenAsConfigured(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	s.save()
	for i, c := range []struct {
		every, wait time.Duration
		reads       int
	}{{0, 90 * oneDay, 0}, {30 * oneDay, oneDay, 1}, {30 * oneDay, 29 * oneDay, 1}, {30 * oneDay, oneDay, 2}} {
		s.cfg.Snapshots.CheckDataEvery = config.Period(c.every)
		f := s.after(c.wait)
		s.locked(func() {
			if s.reads != c.reads || !f.Proof.Checked.Equal(s.now) || f.Proof.Read.IsZero() != (c.reads == 0) {
				t.Errorf("step %d: %d reads, %+v", i, s.reads, f)
			}
		})
	}
	s.must(os.Remove(s.cfg.S3.CredentialsFile))
	if s.after(time.Minute).Unwritable == nil {
		t.Error("missing credentials are not reported while no snapshot waits")
	}
}

func TestCopyNamesAnImageUntilTheServerHasIt(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	s.importImage("layer")
	name := s.save().Name
	s.must(os.Remove(s.blobFile("layer")))
	s.after(0)
	if e := s.uploader.Dir.entry(name); e.Uploaded == "" || !strings.Contains(fmt.Sprint(e.ImagesError()), "shop:1") {
		t.Errorf("without the layer: %+v", e)
	}
	s.importImage("layer")
	s.after(time.Hour)
	if err := s.uploader.Dir.entry(name).ImagesError(); err != nil || !s.hasLayer("layer") {
		t.Errorf("the layer was not uploaded later: %v", err)
	}
}

func TestCurrentTokenOpensOlderSnapshotsInTheBucket(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	s.importImage("layer")
	e := s.save()
	s.after(0)
	shared, err := pki.ReadSharedKeys(s.cfg.Paths())
	s.must(err)
	shared, err = shared.Rotate(nil, time.Now())
	s.must(errors.Join(err, pki.New(s.cfg).Adopt(t.Context(), shared)))
	fresh := machine(t)
	fresh.S3, fresh.Token = s.cfg.S3, token.New(e.CAHash, token.Server, "server").Text()
	if _, err := Fetch(t.Context(), OwnerOf(fresh), backup.KeyringOf(fresh), "s3://backups"); err == nil {
		t.Fatal("a token that the cluster never had opens the snapshot")
	}
	s.must(os.WriteFile(s.cfg.Paths().TokenFile, []byte(fresh.Token+"\n"), 0o600))
	s.after(0)
	file, err := Fetch(t.Context(), OwnerOf(fresh), backup.KeyringOf(fresh), "s3://backups")
	s.must(err)
	if _, err := backup.KeyringOf(fresh).Open(file); err != nil || !s.hasLayer("layer") {
		t.Errorf("the snapshot or its image is unreadable: %v", err)
	}
}

func TestDirectoryIsChecked(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	owner, e := OwnerOf(s.cfg), s.save()
	for _, want := range []string{"", Damaged} {
		s.must(owner.ReadOldest([]Entry{e}, e.Verified.Add(31*oneDay)))
		if got := owner.Dir.entry(e.Name); got.Problem != want || !got.Verified.After(e.Verified) {
			t.Errorf("got %+v, want the problem %q", got, want)
		}
		s.must(os.WriteFile(e.Location, make([]byte, e.Size), 0o600))
	}
	s.must(errors.Join(owner.AdoptDir(), owner.CheckDir(), owner.MarkDir(), owner.CheckDir()))
	s.must(errors.Join(os.RemoveAll(string(owner.Dir)), owner.Dir.create(), owner.AdoptDir(), owner.MarkDir()))
	if owner.CheckDir() == nil {
		t.Error("an empty mount point counts as the directory")
	}
	owner.Dir += "-new"
	s.must(owner.CheckDir())
}

func TestSnapshotThatIsLostTwiceDoesNotCountAsUploaded(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	name := s.save().Name
	s.after(0)
	for range 2 {
		s.locked(func() { clear(s.content) })
		s.uploader.unchecked = true // as after the upload of another snapshot
		s.uploader.Check(t.Context(), OwnerOf(s.cfg))
		if url := s.uploader.Dir.entry(name).Uploaded; url != "" {
			t.Fatalf("%s counts as uploaded", url)
		}
		if f := s.after(time.Minute); f.Proof.Objects != 1 || f.Proof.Damaged {
			t.Fatalf("it was not uploaded again: %+v", f)
		}
	}
}
