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
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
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

func TestEntryAgainstBackupsWithWrongDates(t *testing.T) {
	t.Parallel()
	const standby = volumedir.StandbyEnded
	for name, c := range map[string]struct {
		backups []int // days from now, in the order in which they were made
		entry   int
		reason  volumedir.Reason
		want    string // the copy that is taken, and those that are named
	}{
		"a right clock":                    {[]int{-3, -2}, -1, standby, "entry"},
		"and an earlier move":              {[]int{-3, -1}, -2, volumedir.VolumeMoved, "b"},
		"and a stale standby":              {[]int{-3, -1}, -2, standby, "b entry"},
		"no backup since it went back":     {[]int{-3, 365}, -1, standby, "entry b"},
		"and the claim was deleted":        {[]int{-3, 365}, -1, volumedir.ClaimDeleted, "entry b"},
		"and the volume has moved":         {[]int{-3, 365}, -1, volumedir.VolumeMoved, "b entry"},
		"and the standby was stale before": {[]int{-3, 365}, -4, standby, "b entry"},
		"the wrong date has come":          {[]int{-1, -9}, -8, standby, "entry b"},
		"after a replacement":              {[]int{-1, -9}, -8, volumedir.DataReplaced, "b entry"},
		"the entry has the wrong date":     {[]int{-3, -1}, 365, volumedir.VolumeMoved, "entry b"},
		"the clock is behind":              {[]int{1, 3}, 2, volumedir.VolumeMoved, "b entry"},
		"behind a later deletion":          {[]int{1, 2}, 3, volumedir.ClaimDeleted, "entry b"},
	} {
		f := factsWithVolume("home")
		f.Now = time.Now()
		r := repository.Record{Claim: "shop/db", Volume: testVolume}
		for i, day := range c.backups {
			b := repository.Backup{ID: string(rune('a' + i)), Time: f.Now.AddDate(0, 0, day)}
			b.Follows = repository.DatedAfter([]repository.Record{r}, b.Time)
			r.Backups = append(r.Backups, b)
		}
		f.Repositories = map[string]repository.Record{"r": r}
		server := inTrash(c.reason, "")
		server.Trash[0].Deleted = f.Now.AddDate(0, 0, c.entry)
		if c.reason == standby {
			server.Trash[0].CopyOf = "source"
			server = Node{Standbys: server.Trash}
		}
		f.Nodes["server"] = server
		choice, err := Choose(List(f)[r.Claim], Rule{})
		if got := namesOf(append([]Copy{choice.Taken}, choice.PassedOver...)...); got != c.want || err != nil {
			t.Errorf("%s: got %q, want %q: %v", name, got, c.want, err)
		}
		if c.reason != volumedir.DataReplaced && namesOf(choice.Undated...) != namesOf(choice.PassedOver...) {
			t.Errorf("%s: only %q is kept", name, namesOf(choice.Undated...))
		}
	}
}

func TestSourceOfMoveWithFutureDateIsOlderThanDeletedClaim(t *testing.T) {
	t.Parallel()
	for _, deletion := range []time.Time{noon, noon.AddDate(2, 0, 0)} {
		f := factsWithVolume("home")
		moved := inTrash(volumedir.VolumeMoved, "home")
		moved.Trash[0].ID = "a-source"
		moved.Trash[0].Deleted = noon.AddDate(1, 0, 0)
		deleted := inTrash(volumedir.ClaimDeleted, "")
		deleted.Trash[0].Deleted = deletion
		f.Nodes = map[string]Node{"server": moved, "home": deleted}
		choice, err := Choose(List(f)["shop/db"], Rule{})
		note := strings.Join(choice.Notes(), "\n")
		if err != nil || choice.Taken.Node != "home" || !strings.Contains(note, moved.Trash[0].Deleted.Format(time.DateOnly)) {
			t.Errorf("took %s, with the note %q: %v", choice.Taken, note, err)
		}
		if !strings.Contains(note, "kelp keeps it") || !choice.Taken.Date().Equal(deletion) {
			t.Errorf("%s lacks its recorded date, or %q its warning", choice.Taken, note)
		}
	}
}

func TestUndatedEntryIsOnlyTakenByName(t *testing.T) {
	t.Parallel()
	f := factsWithVolume("home")
	kept := inTrash(volumedir.NodeLost, "")
	kept.Trash[0].ID = "kept"
	kept.Trash[0].Undated = true
	kept.Trash[0].Deleted = noon.AddDate(1, 0, 0)
	f.Nodes = map[string]Node{"server": kept, "home": inTrash(volumedir.ClaimDeleted, "")}
	for _, c := range []struct {
		rule Rule
		want string
	}{{Rule{}, "home"}, {Rule{Wants: Trash}, "home"}, {Rule{Wants: Trash, Entry: "kept"}, "server"}} {
		choice, err := Choose(List(f)["shop/db"], c.rule)
		if err != nil || choice.Taken.Node != c.want {
			t.Errorf("%+v takes %s, want the entry on %s: %v", c.rule, choice.Taken, c.want, err)
		}
	}
}
