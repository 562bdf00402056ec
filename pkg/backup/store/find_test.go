package store

import (
	"os"
	"testing"
)

func TestFindAcceptsNamesAsUsersTypeThem(t *testing.T) {
	t.Chdir(t.TempDir())
	d := Dir(t.TempDir())
	for _, file := range []string{d.Path("a.snapshot.zst"), d.Path("b.snapshot"), "a.snapshot.zst", "copy.zst"} {
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]string{
		"a.snapshot.zst":   d.Path("a.snapshot.zst"),
		"./a.snapshot.zst": "./a.snapshot.zst",
		"a":                d.Path("a.snapshot.zst"),
		"b":                d.Path("b.snapshot"),
		"copy.zst":         "copy.zst",
		"missing":          d.Path("missing"),
	} {
		if got := d.Find(name); got != want {
			t.Errorf("%s leads to %s, want %s", name, got, want)
		}
	}
}

func TestSnapshotIsFoundByTheNameThatItWasSavedWith(t *testing.T) {
	t.Parallel()
	d := Dir(t.TempDir())
	for _, name := range []string{"monday-one-1.snapshot.zst", "kelp-one-1.snapshot.zst", "kelp-one-2.snapshot.zst"} {
		if err := os.WriteFile(d.Path(name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]string{"monday": "monday-one-1.snapshot.zst", "mon": "mon"} {
		if got, err := d.Resolve(name); err != nil || got != d.Path(want) {
			t.Errorf("%s leads to %s, want %s: %v", name, got, want, err)
		}
	}
	if got, err := d.Resolve("kelp"); err == nil {
		t.Errorf("the beginning of two names leads to %s", got)
	}
}
