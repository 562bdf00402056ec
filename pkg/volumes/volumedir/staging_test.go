package volumedir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

const staged = "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_db"

func TestInterruptedSwapEndsWithOneCompleteDirectory(t *testing.T) {
	t.Parallel()
	// How far a swap has come when the machine fails.
	crashes := []func(Staging) error{
		func(Staging) error { return nil },
		func(g Staging) error { return os.Mkdir(g.path("old"), 0o700) },
		func(g Staging) error { return os.Rename(g.volume(), g.path("old/data")) },
		func(g Staging) error { return os.Rename(g.path("ready"), g.volume()) },
	}
	for n := range crashes {
		for want, next := range map[string]func(Staging) error{"new": Staging.Swap, "old": Staging.Undo} {
			s := At(filepath.Join(t.TempDir(), "storage"))
			g := s.Staging(staged, "id")
			dir, _, err := g.Begin(t.Context(), false)
			err = errors.Join(err, os.MkdirAll(g.volume()+"/old", 0o777), s.Mark(staged), os.MkdirAll(dir+"/any/new", 0o777), g.Complete())
			for _, step := range crashes[:n+1] {
				err = errors.Join(err, step(g))
			}
			if err = errors.Join(err, next(g), next(g), s.Clean(t.Context(), staged, Origin{})); err != nil {
				t.Fatalf("crash %d, to the %s directory: %v", n, want, err)
			}
			if replaced := trashed(t, s, "old"); replaced != (want == "new") {
				t.Errorf("crash %d, to the %s directory: the old one is in the trash: %t", n, want, replaced)
			}
			if staging, _ := filepath.Glob(s.dir + "/.staging*"); len(staging) > 0 {
				t.Errorf("crash %d: %v is left", n, staging)
			}
			v, _ := s.Inspect(staged)
			if left, _ := filepath.Glob(s.dir + "/[^.]*"); v.Err() != nil || !exists(filepath.Join(v.Path, want)) || len(left) != 2 {
				t.Errorf("crash %d: want only the %s directory and its marker, have %v: %v", n, want, left, v.Err())
			}
		}
	}
}

func TestBackupThatIsLinkIsNotSwappedIn(t *testing.T) {
	t.Parallel()
	g := At(filepath.Join(t.TempDir(), "storage")).Staging(staged, "id")
	dir, _, err := g.Begin(t.Context(), false)
	if err = errors.Join(err, os.Symlink(t.TempDir(), dir+"/link")); err != nil {
		t.Fatal(err)
	}
	if g.Complete() == nil || g.Swap() == nil {
		t.Error("a link became the directory of a volume")
	}
}
