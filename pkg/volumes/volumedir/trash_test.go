package volumedir

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// trashed reports whether an entry of the trash has a file.
func trashed(t *testing.T, s Storage, file string) bool {
	t.Helper()
	entries, err := s.Trash().List()
	must(t, err)
	return slices.ContainsFunc(entries, func(e Entry) bool { return exists(filepath.Join(s.Trash().Path(e.ID), file)) })
}

// discarded returns a storage whose trash has a volume with the file "deleted".
func discarded(t *testing.T) (Storage, Entry) {
	t.Helper()
	s := At(filepath.Join(t.TempDir(), "storage"))
	must(t, os.MkdirAll(filepath.Join(s.dir, staged, "deleted"), 0o777), s.Mark(staged))
	must(t, s.Discard(t.Context(), staged, Origin{}), s.Discard(t.Context(), staged, Origin{}))
	entries, err := s.Trash().List()
	if err != nil || len(entries) != 1 {
		t.Fatalf("the trash has %+v, %v", entries, err)
	}
	return s, entries[0]
}

func TestDiscardKeepsDataAndForgetsVolume(t *testing.T) {
	t.Parallel()
	s, e := discarded(t)
	if e.Claim != "shop/db" || e.Reason != ClaimDeleted || !trashed(t, s, "deleted") {
		t.Errorf("the entry is %+v", e)
	}
	if list, err := s.List(); len(list) > 0 || err != nil {
		t.Errorf("the volumes are %+v, %v", list, err)
	}
}

func TestInterruptedUndeleteLosesNeitherDirectory(t *testing.T) {
	t.Parallel()
	// How far an undelete has come when it is given up.
	steps := []func(Staging, Entry) error{
		func(g Staging, e Entry) error {
			return os.Rename(filepath.Dir(g.storage.Trash().Path(e.ID)), g.path("."))
		},
		func(g Staging, e Entry) error { return g.Undelete(t.Context(), e.ID) },
		func(g Staging, _ Entry) error {
			return errors.Join(os.Mkdir(g.path("old"), 0o700), os.Rename(g.volume(), g.path("old/data")))
		},
		func(g Staging, _ Entry) error { return errors.Join(g.Swap(), g.Undo()) },
	}
	for n := range steps {
		s, e := discarded(t)
		g := s.Staging(staged, "id")
		must(t, os.MkdirAll(g.volume()+"/current", 0o777), s.Mark(staged))
		for _, step := range steps[:n+1] {
			must(t, step(g, e))
		}
		must(t, s.Clean(t.Context(), staged, Origin{}))
		if !exists(g.volume()+"/current") || !exists(s.Trash().Path(e.ID)+"/deleted") {
			t.Errorf("after step %d, the directories are not back in their places", n)
		}
	}
}

func TestUndeleteExchangesVolumeAndEntry(t *testing.T) {
	t.Parallel()
	s, e := discarded(t)
	g := s.Staging(staged, "id")
	must(t, os.MkdirAll(g.volume()+"/current", 0o777), os.WriteFile(filepath.Join(s.Trash().dir, e.ID, entryFile), []byte("{damaged"), 0o600))
	must(t, g.Undelete(t.Context(), e.ID), g.Undelete(t.Context(), e.ID), g.Swap(), s.Clean(t.Context(), staged, Origin{}))
	left, _ := os.ReadDir(s.Trash().dir)
	if !exists(g.volume()+"/deleted") || !trashed(t, s, "current") || len(left) != 1 {
		t.Errorf("the trash has %v", left)
	}
}

func TestPartlyPurgedEntryCannotComeBack(t *testing.T) {
	t.Parallel()
	s, e := discarded(t)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Trash().Purge(canceled, e.ID); !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v", err)
	}
	if trashed(t, s, ".") || s.Staging(staged, "id").Undelete(t.Context(), e.ID) == nil {
		t.Error("the entry is still offered")
	}
	must(t, s.Trash().Tidy(t.Context(), time.Time{}))
	if left, _ := os.ReadDir(s.Trash().dir); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestTidyRemovesOnlyOldDescriptionsWithoutData(t *testing.T) {
	t.Parallel()
	s, _ := discarded(t)
	trash, empty := s.Trash(), newEntry(staged, Origin{})
	must(t, trash.describe(empty), trash.Tidy(t.Context(), time.Now().Add(-time.Hour)))
	if !exists(filepath.Join(trash.dir, empty.ID, entryFile)) {
		t.Error("an entry was removed just before it got its data")
	}
	must(t, trash.Tidy(t.Context(), time.Now().Add(time.Hour)))
	if exists(filepath.Join(trash.dir, empty.ID)) || !trashed(t, s, "deleted") {
		t.Error("the wrong entry was removed")
	}
}

func TestIDsCannotLeaveTrash(t *testing.T) {
	t.Parallel()
	s, _ := discarded(t)
	must(t, os.MkdirAll(filepath.Join(s.dir, staged, entryData), 0o777))
	for _, id := range []string{"", ".", "..", "../" + staged} {
		if s.Trash().Purge(t.Context(), id) == nil || s.Staging(staged, "id").Undelete(t.Context(), id) == nil {
			t.Errorf("the ID %q was accepted", id)
		}
	}
}

func TestSwapIfMissingKeepsVolumeThatCameBack(t *testing.T) {
	t.Parallel()
	s := At(filepath.Join(t.TempDir(), "storage"))
	g := s.Staging(staged, "id")
	dir, _, err := g.Begin(t.Context(), false)
	must(t, err, os.MkdirAll(dir+"/any/backup", 0o777), g.Complete(), os.MkdirAll(g.volume()+"/newer", 0o777))
	if err := g.SwapIfMissing(); !errors.Is(err, ErrVolumeIsBack) || !exists(g.volume()+"/newer") {
		t.Errorf("the error is %v", err)
	}
	must(t, os.RemoveAll(g.volume()), g.SwapIfMissing(), g.SwapIfMissing())
	if !exists(g.volume() + "/backup") {
		t.Error("the missing volume was not restored")
	}
}

func TestReplacedDirectoryOfForgottenOperationDoesNotExpire(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		then    func(Storage) error
		expires bool
	}{
		"its own operation cleans up": {func(s Storage) error { return s.Clean(t.Context(), staged, Origin{Reason: DataReplaced}) }, true},
		"the claim is deleted":        {func(s Storage) error { return s.Discard(t.Context(), staged, Origin{Reason: ClaimDeleted}) }, false},
		"another operation begins": {func(s Storage) error {
			_, _, err := s.Staging(staged, "next").Begin(t.Context(), false)
			return err
		}, false},
	} {
		s := At(filepath.Join(t.TempDir(), "storage"))
		g := s.Staging(staged, "id")
		dir, _, err := g.Begin(t.Context(), false)
		must(t, err, os.MkdirAll(dir+"/any/new", 0o777), g.Complete(), os.MkdirAll(g.volume()+"/displaced", 0o777), g.Swap())
		must(t, c.then(s))
		entries, err := s.Trash().List()
		must(t, err)
		i := slices.IndexFunc(entries, func(e Entry) bool { return exists(s.Trash().Path(e.ID) + "/displaced") })
		if i < 0 || entries[i].Expendable() != c.expires {
			t.Errorf("%s: the trash has %+v", name, entries)
		}
	}
}
