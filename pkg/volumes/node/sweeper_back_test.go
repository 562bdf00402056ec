package node

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestShortDiskKeepsDataOfClaimThatIsBack(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "back", "gone")
	s.short = func(string, int64) (bool, error) { return true, nil }
	now := time.Now()
	for _, c := range []struct {
		answer volumedir.Fate
		want   []string
	}{{volumedir.Fate{Kind: volumedir.Keep, Why: volumedir.WhyClaimIsBack}, []string{"back"}}, {volumedir.Fate{}, []string{"back"}}, {mayGo, nil}} {
		s.Ask = answering(func(e volumedir.Entry) volumedir.Fate {
			if e.Claim == "shop/back" {
				return c.answer
			}
			return volumedir.Fate{}
		})
		now = now.Add(2 * refusalPause)
		must(t, s.sweep(t.Context(), now))
		if got := left(); !slices.Equal(got, c.want) {
			t.Errorf("after the answer %v, the trash has %v, want %v", c.answer, got, c.want)
		}
	}
}

func TestEntryGetsItsFullTimeWhenClaimStopsWaiting(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "awaited")
	s.Ask = answering(func(volumedir.Entry) volumedir.Fate {
		return volumedir.Fate{Kind: volumedir.Keep, Why: volumedir.WhyAwaited}
	})
	now := time.Now()
	for _, passed := range []time.Duration{0, week, week + 6*day} {
		must(t, s.sweep(t.Context(), now.Add(passed)))
	}
	s.Ask = func(_ context.Context, q volumedir.Question) (volumedir.Answer, error) {
		fate := mayGo
		if left := q.KeepSeconds - q.Entries[0].AgeSeconds; left > 0 {
			fate = volumedir.Fate{Kind: volumedir.Spare, LeftSeconds: left}
		}
		return volumedir.Answer{Fates: map[string]volumedir.Fate{q.Entries[0].ID: fate}}, nil
	}
	must(t, s.sweep(t.Context(), now.Add(2*week+5*day)))
	if len(left()) != 1 {
		t.Fatal("the entry has expired within a week after the wait")
	}
	must(t, s.sweep(t.Context(), now.Add(3*week)))
	if len(left()) != 0 {
		t.Error("the entry does not expire after the wait")
	}
}

func TestRestartDuringWaitDoesNotAgeEntry(t *testing.T) {
	t.Parallel()
	s, _ := sweeperWith(t, "awaited")
	s.Ask = func(context.Context, volumedir.Question) (volumedir.Answer, error) {
		return volumedir.Answer{}, errors.New("the server is still starting")
	}
	now := time.Now()
	must(t, s.sweep(t.Context(), now))
	must(t, s.sweep(t.Context(), now.Add(refusalPause)))
	s.Ask = answering(func(volumedir.Entry) volumedir.Fate {
		return volumedir.Fate{Kind: volumedir.Keep, Why: volumedir.WhyAwaited}
	})
	for _, passed := range []time.Duration{2 * refusalPause, 6 * day} {
		must(t, s.sweep(t.Context(), now.Add(passed)))
	}
	if age := s.age(s.entries[0], now.Add(6*day)); age != 0 {
		t.Errorf("the entry has the age %s while a claim waits for it", age)
	}
}
