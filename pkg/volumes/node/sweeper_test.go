package node

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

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
	ask := s.CheckExpiry
	s.CheckExpiry = func(ctx context.Context, e volumedir.Entry) error {
		if e.Reason == volumedir.ClaimDeleted {
			return nil // as a server responds whose cluster was never restored
		}
		return ask(ctx, e)
	}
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
