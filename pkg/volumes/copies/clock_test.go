package copies

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestLastBackupIsTheNewestAfterClockWasSetBack(t *testing.T) {
	t.Parallel()
	f := Facts{Now: time.Now()}
	r := repository.Record{Claim: "shop/data", Volume: "pvc-1"}
	want := ""
	for i, days := range []int{-3, 364, 365, -2, -1} {
		id := string(rune('a' + i))
		want = id + want
		r.Backups = append(r.Backups, repository.Backup{ID: id, Time: f.Now.AddDate(0, 0, days)})
		f.Repositories = map[string]repository.Record{"one": r}
		got := ""
		for _, c := range List(f)[r.Claim] {
			got += c.Backup.ID
			if date := c.Backup.Time.UTC().Format(time.RFC3339); !strings.Contains(c.String(), date) {
				t.Errorf("%q lacks the recorded date %s", c, date)
			}
			if !c.Time.Before(f.Now) {
				t.Errorf("backup %s is not older than the directory in use", c.Backup.ID)
			}
		}
		if got != want {
			t.Errorf("the copies are %s, want %s", got, want)
		}
		if newest := repository.ByVolume(f.Repositories)[r.Volume][0]; newest.ID != id {
			t.Errorf("the newest backup is %s, want %s", newest.ID, id)
		}
	}
}

func TestRollbackTakesNoLaterBackupIfClockIsBehind(t *testing.T) {
	t.Parallel()
	r := repository.Record{Claim: "shop/data", Volume: "pvc-1"}
	r.Backups = []repository.Backup{{ID: "before", Time: noon.Add(-time.Hour)}, {ID: "after", Time: noon.Add(time.Hour)}}
	f := Facts{Now: noon.AddDate(-1, 0, 0), Repositories: map[string]repository.Record{"one": r}}
	choice, err := Choose(List(f)[r.Claim], Rule{Wants: Backup, Before: noon})
	if err != nil || choice.Taken.Backup.ID != "before" {
		t.Errorf("took %q: %v", choice.Taken.Backup.ID, err)
	}
}

func TestBackupFromTheFutureDoesNotLiftItsRepository(t *testing.T) {
	t.Parallel()
	at := func(id string, days int) repository.Backup {
		return repository.Backup{ID: id, Time: time.Now().AddDate(0, 0, days)}
	}
	all := map[string]repository.Record{
		"former leader": {Volume: "pvc-1", Backups: []repository.Backup{at("a", 365), at("b", -5)}},
		"leader":        {Volume: "pvc-1", Backups: []repository.Backup{at("c", -1)}},
	}
	if newest := repository.ByVolume(all)["pvc-1"][0]; newest.ID != "c" {
		t.Errorf("the newest backup is %s, want c", newest.ID)
	}
}

// The clock jumps, the leader changes and retention deletes, all at random. Any date may have come since.
func TestBackupsKeepTheOrderInWhichTheyWereMade(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		f := Facts{Now: time.Now(), Repositories: map[string]repository.Record{}}
		want := ""
		for i, day := range random.Perm(12) {
			made := f.Now.AddDate(0, 0, day-8).Add(time.Hour)
			b := repository.Backup{ID: string(rune('a' + i)), Time: made}
			b.Follows = repository.DatedAfter(slices.Collect(maps.Values(f.Repositories)), made)
			leader := fmt.Sprint(random.IntN(3))
			backups := append(f.Repositories[leader].Backups, b)
			want = b.ID + want
			if len(backups) > 2 {
				expired := random.IntN(2)
				want = strings.Replace(want, backups[expired].ID, "", 1)
				backups = slices.Delete(backups, expired, expired+1)
			}
			f.Repositories[leader] = repository.Record{Name: leader, Claim: "shop/data", Volume: "pvc-1", Backups: backups}
			got := ""
			for _, c := range List(f)["shop/data"] {
				got += c.Backup.ID
			}
			if got != want {
				t.Fatalf("seed %d: the copies are %s, want %s", seed, got, want)
			}
		}
	}
}
