package copies

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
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
		"by its prefix":       {Usable, "x", "x-b-1"},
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

func TestBackupOnSilentServerIsReplacedOnlyByItsTwinOrAfterALoss(t *testing.T) {
	t.Parallel()
	record := func(server string, backup repository.Backup) repository.Record {
		return repository.Record{Name: server, Volume: "pvc-1", Claim: "shop/db", Location: repository.Location{Server: server}, Backups: []repository.Backup{backup}}
	}
	now := time.Now()
	for name, c := range map[string]struct {
		original, named string
		lost            bool
		want            string
	}{
		"a twin":               {original: "x-b-2", want: "x-a-1"},
		"a twin, by name":      {original: "x-b-2", named: "x-b-2", want: "x-a-1"},
		"only an older backup": {},
		"the server is lost":   {lost: true, want: "x-a-1"},
	} {
		f := Facts{
			Now: now, Nodes: map[string]Node{"a": {}, "b": {Err: job.ErrUnreachable}}, Lost: map[string]bool{"b": c.lost},
			Repositories: map[string]repository.Record{
				"a": record("a", repository.Backup{ID: "1", Set: "x-a-1", Original: c.original, Time: now.Add(-time.Hour)}),
				"b": record("b", repository.Backup{ID: "2", Set: "x-b-2", Time: now}),
			},
		}
		choice, err := f.Choose("shop/db", List(f)["shop/db"], Rule{Wants: Backup, Snapshot: c.named})
		if c.want == "" {
			if !errors.Is(err, ErrAwaitsNode) || !strings.Contains(err.Error(), "--snapshot x-a-1") {
				t.Errorf("%s: got %v, want both ways on", name, err)
			}
			continue
		}
		if err != nil || choice.Taken.Backup.Set != c.want {
			t.Errorf("%s: took %s, %v", name, choice.Taken.Backup.Set, err)
		}
	}
}
