package node

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

// fillEntries gives each entry of the trash some data.
func fillEntries(t *testing.T, s *Sweeper) {
	entries, err := s.trash.List()
	must(t, err)
	for _, e := range entries {
		must(t, os.WriteFile(s.trash.Path(e.ID)+"/file", []byte("data"), 0o600))
	}
}

func TestOnlyCopyGoesAfterSupersededOnesTheStopAndTheBackups(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "deleted")
	storage := filepath.Dir(s.trash.Dir())
	dir := volumedir.Name("pvc-"+string(uuid.NewUUID()), "shop", "moved")
	must(t, os.Mkdir(filepath.Join(storage, dir), 0o777))
	must(t, volumedir.At(storage).Discard(t.Context(), dir, volumedir.Origin{Reason: volumedir.VolumeMoved}))
	fillEntries(t, s)
	s.Ask = answering(func(e volumedir.Entry) volumedir.Fate {
		if e.IsSuperseded() {
			return volumedir.Fate{Kind: volumedir.Spare, Why: volumedir.WhySuperseded, LeftSeconds: 1000}
		}
		return volumedir.Fate{Kind: volumedir.Spare, Why: volumedir.WhyDeleted, LeftSeconds: 1000}
	})
	s.warn = func(context.Context, string) {}
	s.patience = shortagePatience
	tracker := health.NewTracker("trash")
	now := time.Now()
	for _, step := range []struct {
		name                    string
		pressure                disk.Pressure
		isShort, areBackupsDone bool
		left                    []string
	}{
		{name: "the disk is falling", pressure: disk.Pressure{Falling: true}, left: []string{"deleted", "moved"}},
		{name: "it would be full within minutes", pressure: disk.Pressure{Imminent: true}, left: []string{"deleted"}},
		{name: "a writer is being stopped", pressure: disk.Pressure{Stopping: true}, isShort: true, areBackupsDone: true, left: []string{"deleted"}},
		{name: "it takes long", pressure: disk.Pressure{Stopping: true}, isShort: true, areBackupsDone: true, left: []string{"deleted"}},
		{name: "it has just ended", isShort: true, areBackupsDone: true, left: []string{"deleted"}},
		{name: "backups are still going", isShort: true, left: []string{"deleted"}},
		{name: "the shortage remains", isShort: true, areBackupsDone: true},
	} {
		s.pressure = func() disk.Pressure { return step.pressure }
		s.short = func(string, int64) (bool, error) { return step.isShort, nil }
		s.BackupsGiveWay = func(context.Context) bool { return step.areBackupsDone }
		now = now.Add(2 * shortagePatience)
		must(t, s.sweep(tracker.Context(t.Context()), now))
		if !slices.Equal(left(), step.left) {
			t.Fatalf("when %s, the trash has %q", step.name, left())
		}
	}
	if problems := tracker.Problems(); len(problems) != 1 || problems[0].Object != "shop/deleted" {
		t.Errorf("the problems are %v", problems)
	}
}

func TestEntryGoesOnlyIfThatHelps(t *testing.T) {
	need.Privileges(t)
	s, left := sweeperWith(t)
	storage := filepath.Dir(s.trash.Dir())
	must(t, os.MkdirAll(storage, 0o700), unix.Mount("test", storage, "tmpfs", 0, "size=20M"))
	t.Cleanup(func() { _ = unix.Unmount(storage, unix.MNT_DETACH) })
	s.short = disk.Short
	s.warn = func(context.Context, string) {}
	create := func(claim string, bytes int) string {
		dir := volumedir.Name("pvc-"+string(uuid.NewUUID()), "shop", claim)
		must(t, os.Mkdir(filepath.Join(storage, dir), 0o777), os.WriteFile(filepath.Join(storage, dir, "file"), make([]byte, bytes), 0o600))
		return dir
	}
	discard := func(dir string) error { return volumedir.At(storage).Discard(t.Context(), dir, volumedir.Origin{}) }
	expect := func(when string, want ...string) {
		t.Helper()
		must(t, s.sweep(t.Context(), time.Now()))
		if !slices.Equal(left(), want) {
			t.Fatalf("%s, the trash has %q", when, left())
		}
	}
	must(t, discard(create("older", 50<<10)), discard(create("small", 50<<10)))
	large := create("large", 1<<20)
	_ = os.WriteFile(storage+"/download", make([]byte, 20<<20), 0o600) // fills the disk
	expect("on a full disk", "older", "small")

	if discard(large) == nil {
		t.Fatal("the disk is not full")
	}
	expect("while a deleted claim waits for room", "small")
	expect("until its next attempt", "small")
	must(t, discard(large))
	expect("with an entry of more than a percent")
}

func TestTrashDoesNotWaitForBackupsWithoutEnd(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "deleted")
	s.warn = func(context.Context, string) {}
	s.short = func(string, int64) (bool, error) { return true, nil }
	s.BackupsGiveWay = func(context.Context) bool { return false }
	now := time.Now()
	must(t, s.sweep(t.Context(), now), s.sweep(t.Context(), now.Add(backupsLimit)))
	if len(left()) > 0 {
		t.Errorf("the trash has %q", left())
	}
}

func TestEarlyPurgeIsReportedForAWeekAlsoAfterARestart(t *testing.T) {
	t.Parallel()
	s, _ := sweeperWith(t, "data")
	fillEntries(t, s)
	s.warn = func(context.Context, string) {}
	s.short = func(string, int64) (bool, error) { return true, nil }
	now := time.Now()
	must(t, s.sweep(t.Context(), now))
	for _, after := range []time.Duration{week - time.Hour, week} {
		restarted := Sweeper{reclaimer: s.reclaimer}
		tracker := health.NewTracker("trash")
		must(t, restarted.reportPurges(tracker.Context(t.Context()), now.Add(after)))
		if isReported := len(tracker.Problems()) == 1; isReported != (after < week) {
			t.Errorf("after %s, the problems are %v", after, tracker.Problems())
		}
	}
}
