package copies

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestSnapshotOnTwoServersIsOneSnapshot(t *testing.T) {
	t.Parallel()
	backup := func(set, original string, state State) Copy {
		return Copy{Kind: Backup, State: state, Backup: repository.Stored{Backup: repository.Backup{Set: set, Original: original}}}
	}
	twin := backup("x-b-1", "x-a-1", Usable)
	for name, c := range map[string]struct {
		own         State
		asked, want string
	}{
		"by its name":         {Usable, "x-a-1.snapshot.zst", "x-a-1"},
		"by its prefix":       {Usable, "x", "x-a-1"},
		"by the other name":   {Usable, "x-b-1", "x-b-1"},
		"its server is lost":  {Gone, "x-a-1", "x-b-1"},
		"its copy is damaged": {Damaged, "x", "x-b-1"},
	} {
		found, err := InSnapshot([]Copy{twin, backup("x-a-1", "", c.own)}, c.asked)
		if err != nil || len(found) != 1 || found[0].Backup.Set != c.want {
			t.Errorf("%s: got %v, %v", name, found, err)
		}
	}
	if _, err := InSnapshot([]Copy{twin, backup("x-a-2", "", Usable)}, "x"); err == nil {
		t.Error("the prefix of two snapshots is not ambiguous")
	}
}
