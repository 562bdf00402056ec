package node

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// mayGo is the fate of an entry whose time is over.
var mayGo = volumedir.Fate{Kind: volumedir.Expired}

// answering returns a server that gives each entry a fate, or no answer for the zero fate.
func answering(fateOf func(volumedir.Entry) volumedir.Fate) func(context.Context, volumedir.Question) (volumedir.Answer, error) {
	return func(_ context.Context, q volumedir.Question) (volumedir.Answer, error) {
		answer := volumedir.Answer{Fates: map[string]volumedir.Fate{}}
		for _, e := range q.Entries {
			if fate := fateOf(e.Entry); fate.Kind != "" {
				answer.Fates[e.ID] = fate
			}
		}
		return answer, nil
	}
}

var allowingAll = answering(func(volumedir.Entry) volumedir.Fate { return mayGo })

func noServer(context.Context, volumedir.Question) (volumedir.Answer, error) {
	return volumedir.Answer{}, io.EOF
}

// sweeperWith returns a Sweeper with the default settings, whose trash has the claims shop/NAME in this
// order, and a function that lists the names that are left.
func sweeperWith(t *testing.T, names ...string) (*Sweeper, func() []string) {
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	for _, name := range names {
		dir := volumedir.Name("pvc-"+string(uuid.NewUUID()), "shop", name)
		must(t, os.MkdirAll(filepath.Join(cfg.Paths().LocalStorage, dir), 0o777))
		must(t, volumedir.At(cfg.Paths().LocalStorage).Discard(t.Context(), dir, volumedir.Origin{}))
	}
	s := NewSweeper(cfg)
	s.patience = 0
	s.pressure = func() disk.Pressure { return disk.Pressure{} }
	s.Ask = answering(func(e volumedir.Entry) volumedir.Fate {
		if e.Reason == volumedir.ClaimDeleted {
			return mayGo
		}
		return volumedir.Fate{}
	})
	s.short = func(string, int64) (bool, error) { return false, nil }
	return s, func() (left []string) {
		entries, err := s.trash.List()
		must(t, err)
		for _, e := range entries {
			left = append(left, strings.TrimPrefix(e.Claim, "shop/"))
		}
		return left
	}
}

func TestTrashKeepsDataForAWeek(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "a")
	must(t, s.sweep(t.Context(), time.Now()))
	must(t, s.sweep(t.Context(), time.Now().Add(week-time.Hour)))
	if len(left()) != 1 {
		t.Fatal("the entry was deleted early")
	}
	must(t, s.sweep(t.Context(), time.Now().Add(week+time.Hour)))
	if len(left()) != 0 {
		t.Error("the entry was not deleted")
	}
}

func TestKeepDeletedOfZeroEmptiesTrash(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "a", "b")
	must(t, s.Apply(t.Context(), config.Config{}), s.sweep(t.Context(), time.Now()))
	if len(left()) != 0 {
		t.Errorf("%q are left", left())
	}
}

func TestOldestEntriesMakeRoomWithEvent(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "oldest", "older", "newest")
	var events []string
	s.warn = func(_ context.Context, message string) { events = append(events, message) }
	s.short = func(string, int64) (bool, error) { return false, os.ErrPermission }
	if err := s.sweep(t.Context(), time.Now()); err == nil || len(left()) != 3 {
		t.Fatalf("without figures of the disk, %q are left: %v", left(), err)
	}
	s.short = func(string, int64) (bool, error) { return len(left()) > 1, nil }
	must(t, s.sweep(t.Context(), time.Now()))
	if !slices.Equal(left(), []string{"newest"}) || len(events) != 2 || !strings.Contains(events[0], "shop/oldest") {
		t.Errorf("%q are left, after the events %q", left(), events)
	}
}

func TestOneQuestionCoversAllExpiredEntries(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "a", "b", "c")
	questions := 0
	s.Ask = func(ctx context.Context, q volumedir.Question) (volumedir.Answer, error) {
		questions++
		return answering(func(volumedir.Entry) volumedir.Fate { return volumedir.Fate{Kind: volumedir.Keep} })(ctx, q)
	}
	now := time.Now()
	for _, passed := range []time.Duration{0, week, week + time.Second} {
		must(t, s.sweep(t.Context(), now.Add(passed)))
	}
	if questions != 1 || len(left()) != 3 {
		t.Errorf("after %d questions, %q are left", questions, left())
	}
}
