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
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestFormerDataOfRecreatedClaimGoesLastWithAlert(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "recreated", "older", "newest")
	fillEntries(t, s)
	s.warn = func(context.Context, string) {}
	s.Ask = answering(func(e volumedir.Entry) volumedir.Fate {
		if e.Claim == "shop/recreated" {
			return volumedir.Fate{Kind: volumedir.LastResort, Why: volumedir.WhyNoServer}
		}
		return mayGo
	})
	tracker := health.NewTracker("trash")
	ctx := tracker.Context(t.Context())
	now := time.Now()

	s.short = func(string, int64) (bool, error) { return len(left()) > 1, nil }
	must(t, s.sweep(ctx, now))
	now = now.Add(2 * week)
	must(t, s.sweep(ctx, now))
	if !slices.Equal(left(), []string{"recreated"}) || len(tracker.Problems()) > 0 {
		t.Fatalf("%q are left, with the problems %v", left(), tracker.Problems())
	}

	s.short = func(string, int64) (bool, error) { return true, nil }
	must(t, s.sweep(ctx, now))
	problems := tracker.Problems()
	if len(left()) > 0 || len(problems) != 1 || problems[0].Code != health.VolumePurgedEarly || problems[0].Object != "shop/recreated" {
		t.Fatalf("on a full disk, %q are left, with the problems %v", left(), problems)
	}
	must(t, s.sweep(ctx, now.Add(week)))
	if problems := tracker.Problems(); len(problems) > 0 {
		t.Errorf("after a week, the problems are %v", problems)
	}
}

func TestFullDiskWithoutServerRecognizesRecreatedClaim(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "empty", "recreated", "gone")
	entries, err := s.trash.List()
	must(t, err, os.Mkdir(s.trash.Path(entries[0].ID)+"/subpath", 0o777))
	for _, e := range entries[1:] {
		must(t, os.WriteFile(s.trash.Path(e.ID)+"/file", []byte("data"), 0o600))
	}
	for _, name := range []string{"empty", "recreated"} {
		dir := volumedir.Name("pvc-"+string(uuid.NewUUID()), "shop", name)
		must(t, os.Mkdir(filepath.Join(filepath.Dir(s.trash.Dir()), dir), 0o777))
	}
	s.warn = func(context.Context, string) {}
	s.Ask = noServer
	s.short = func(string, int64) (bool, error) { return len(left()) > 1, nil }
	must(t, s.sweep(t.Context(), time.Now()))
	if !slices.Equal(left(), []string{"recreated"}) {
		t.Errorf("%q are left", left())
	}
}

func TestFullDiskWithoutServerKeepsDataOfClaimThatBeganToWaitLater(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "awaited", "gone")
	s.warn = func(context.Context, string) {}
	s.Ask = answering(func(volumedir.Entry) volumedir.Fate { return mayGo })
	now := time.Now()
	must(t, s.sweep(t.Context(), now), s.sweep(t.Context(), now.Add(refusalPause)))
	s.Ask = answering(func(e volumedir.Entry) volumedir.Fate {
		if e.Claim == "shop/awaited" {
			return volumedir.Fate{Kind: volumedir.Keep, Why: volumedir.WhyAwaited}
		}
		return mayGo
	})
	must(t, s.sweep(t.Context(), now.Add(refusalPause+recallPause)))
	s.Ask = noServer
	s.short = func(string, int64) (bool, error) { return true, nil }
	must(t, s.sweep(t.Context(), now.Add(time.Hour)))
	if !slices.Equal(left(), []string{"awaited"}) {
		t.Errorf("%q are left", left())
	}
}
