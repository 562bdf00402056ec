package store

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
)

func TestOnlySnapshotsWithWrongDatesArePlacedByRevision(t *testing.T) {
	t.Parallel()
	at := func(name string, hours time.Duration, revision int64) Entry {
		e := entry(name, Scheduled, "one", -hours*time.Hour)
		e.Revision = revision
		return e
	}
	foreign := at("a", -1, 9)
	foreign.Cluster = "other"
	follows := func(e Entry, hours ...time.Duration) Entry {
		for _, h := range hours {
			e.Follows = append(e.Follows, noon.Add(h*time.Hour))
		}
		return e
	}
	for _, c := range []struct {
		name string
		list []Entry
	}{
		{"the clock was set back", []Entry{at("a", -2, 1), at("c", -1, 3), at("b", 5, 2)}},
		{"it was set back twice", []Entry{at("c", -1, 3), at("b", 5, 2), at("a", 9, 1)}},
		{"their dates have come", []Entry{follows(at("c", -3, 3), -2, -1), at("a", -2, 1), at("b", -1, 2)}},
		{"then the disk went back", []Entry{follows(at("b", -3, 9), -1), follows(at("c", -2, 5), -1), at("a", -1, 1)}},
		{"or to before the wrong date", []Entry{follows(at("a", -3, 9), 100), at("b", -2, 1), at("c", -1, 2)}},
		{"both dates have come", []Entry{follows(at("c", -3, 3), -2, -1), follows(at("b", -2, 2), -1), at("a", -1, 1)}},
		{"another server has saved since", []Entry{follows(at("b", -3, 2), -1), at("c", -2, 3), at("a", -1, 1)}},
		{"it was behind, and knew only one", []Entry{follows(at("c", -99, 3), -1), at("a", -2, 1), at("b", -1, 2)}},
		{"it is behind", []Entry{at("a", 1, 1), at("b", 2, 2), at("c", 3, 3)}},
		{"the disk went back", []Entry{at("a", -3, 8), at("b", -2, 9), at("c", -1, 1)}},
		{"revisions say nothing", []Entry{foreign, at("b", 1, 1), at("c", 2, 0)}},
	} {
		if got := names(placeFuture(c.list, noon)); got != "a b c" {
			t.Errorf("%s: got %s", c.name, got)
		}
	}
}

func TestLastSnapshotIsKeptAndRestoredAfterClockWasSetBack(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	s.cfg.Snapshots.Retain = comparedCopies + 1
	s.cfg.S3.Retain = comparedCopies + 1
	s.now = time.Now().AddDate(1, 0, 0)
	first := s.save()
	for range comparedCopies {
		s.save()
	}
	s.after(0)
	s.now = noon
	s.importImage("raises the revision")
	last := s.save()
	s.after(0)

	owner := OwnerOf(s.cfg)
	deleted, err := owner.Dir.Prune(owner, s.now)
	if err != nil || names(deleted) != ObjectName(first.Name) {
		t.Errorf("deleted %s, want %s: %v", names(deleted), first.Name, err)
	}
	file, err := newestIfDirectory(string(owner.Dir), backup.Keyring{})
	if err != nil || file != last.Location {
		t.Errorf("the newest file is %s, want %s: %v", file, last.Location, err)
	}
	copies, err := s.uploader.bucket.List(t.Context())
	if err != nil || slices.ContainsFunc(copies, func(c Copy) bool { return c.Name == first.Name }) {
		t.Errorf("the bucket still has %s: %v", first.Name, err)
	}
	name, err := s.uploader.bucket.newest(t.Context(), "")
	if err != nil || name != last.Name {
		t.Errorf("the newest copy is %s, want %s: %v", name, last.Name, err)
	}
}

func TestSnapshotFollowsLaterDatesOfItsClusterUntilTheyHaveCome(t *testing.T) {
	t.Parallel()
	future := entry("a", Scheduled, "one", -time.Hour)
	foreign := entry("b", Scheduled, "one", -9*time.Hour)
	foreign.Cluster = "other"
	first := entry("c", Scheduled, "one", time.Hour)
	first.Follows = Followed([]Entry{future, foreign}, first.Metadata)
	for age, want := range map[time.Duration][]time.Time{0: {future.Created}, -2 * time.Hour: {}} {
		if got := Followed([]Entry{first}, entry("d", Scheduled, "one", age).Metadata); !slices.EqualFunc(got, want, time.Time.Equal) {
			t.Errorf("at the age of %s it follows %s, want %s", age, got, want)
		}
	}
}

func TestOrderHoldsForMoreWrongDatesThanASnapshotNames(t *testing.T) {
	t.Parallel()
	var made []Entry
	for i := range 2 * maxFollowed {
		wrong := entry(fmt.Sprint(i), Scheduled, "one", -time.Duration(i+1)*time.Hour)
		wrong.Revision = int64(i + 1)
		made = append(made, wrong)
	}
	last := entry("last", Scheduled, "one", 0)
	last.Revision = 1000
	last.Follows = Followed(made, last.Metadata)
	byDate := append([]Entry{last}, made...)
	if got := names(placeFuture(byDate, noon.AddDate(1, 0, 0))); got != names(made)+" last" {
		t.Errorf("the order is %s", got)
	}
}

func TestSnapshotWithMoreWritesIsNamedAndKept(t *testing.T) {
	t.Parallel()
	for revision, isLater := range map[int64]bool{4: false, 5: true, 6: true} {
		former := entry("former", Scheduled, "lost", time.Hour)
		former.Cluster = "a"
		former.Revision = 5
		own := entry("own", Scheduled, "one", 0)
		own.Cluster = "a"
		own.Revision = revision
		byDate := []Entry{former, own}
		if _, found := rivalOf(byDate); found == isLater {
			t.Errorf("revision %d has a rival: %t", revision, found)
		}
		deleted := replacedCopies(byDate, serverOne, own.Metadata, []string{"one"}, 1)
		if slices.Contains(deleted, former.Name) != isLater {
			t.Errorf("revision %d replaces %q", revision, deleted)
		}
	}
}

func TestRevisionDecidesBetweenSnapshotsOfOneMoment(t *testing.T) {
	t.Parallel()
	list := []Entry{entry("fewer", Scheduled, "one", 0), entry("more", Scheduled, "two", time.Second)}
	for i := range list {
		list[i].Cluster = "a"
		list[i].Revision = int64(i + 1)
	}
	if got, err := chooseNewest(list, ""); got != list[1].Name {
		t.Errorf("got %s: %v", got, err)
	}
}
