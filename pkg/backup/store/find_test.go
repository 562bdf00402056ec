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
