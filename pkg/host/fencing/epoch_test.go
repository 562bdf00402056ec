package fencing

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestEpochSupersedesOnlyItsOwnHistory(t *testing.T) {
	t.Parallel()
	now := time.Now()
	never := Epoch{}
	first := never.Next("restore", "three", now)
	second := first.Next("restore", "three", now)
	third := second.Next("reset", "one", now)
	elsewhere := never.Next("reset", "two", now)
	fork := first.Next("reset", "two", now)
	for name, c := range map[string]struct {
		a, b                  Epoch
		supersedes, conflicts bool
	}{
		"itself":                           {first, first, false, false},
		"never restored":                   {never, never, false, false},
		"the first restore":                {first, never, true, false},
		"the next one":                     {second, first, true, false},
		"one before the last":              {third, first, true, false},
		"a later one":                      {first, third, false, false},
		"never restored, against restored": {never, first, false, false},
		"another server's, as many":        {first, elsewhere, false, true},
		"another server's, after two more": {third, elsewhere, false, true},
		"another server's, from the same":  {third, fork, false, true},
	} {
		if got := c.a.Supersedes(c.b); got != c.supersedes {
			t.Errorf("%s: supersedes %t, want %t", name, got, c.supersedes)
		}
		if got := c.a.ConflictsWith(c.b); got != c.conflicts {
			t.Errorf("%s: conflicts %t, want %t", name, got, c.conflicts)
		}
	}
}

func TestZeroEpochHasNoFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "epoch.json")
	for _, e := range []Epoch{Epoch{}.Next("reset", "one", time.Now()), {}, {}} {
		if err := e.Write(path); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(path); (err == nil) != (e.ID != "") {
			t.Errorf("epoch %d: %v", e.Number, err)
		}
	}
}
