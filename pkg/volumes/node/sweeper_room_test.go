package node

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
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
