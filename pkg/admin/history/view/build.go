package view

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
)

const (
	day = 24 * time.Hour
	// longest limits a period. A server that has not led for long still has its old records.
	longest = 10 * 365 * day
	// pending is how long the newest minutes may be unrecorded without being a gap.
	pending = 2
)

// The lengths of steps in minutes. Those from record.CoarseStep on are multiples of it.
var steps = []time.Duration{1, 2, 3, 5, 10, 15, 20, 30, 60, 120, 180, 240, 360, 480, 720}

// Build returns the view of a period. It fails only for an invalid query.
func Build(ctx context.Context, source record.Source, q period.Query, now time.Time) (period.View, error) {
	q.Until = cmp.Or(q.Until, now)
	q.Since = cmp.Or(q.Since, q.Until.Add(-day))
	if !q.Since.Before(q.Until) {
		return period.View{}, errors.New("the period must begin before it ends")
	}
	if q.Until.Sub(q.Since) > longest || q.Since.Unix() < 0 {
		return period.View{}, errors.New("the period must be shorter than ten years, and begin after 1970")
	}
	s := record.Selection{From: record.MinuteOf(q.Since), To: record.MinuteOf(q.Until.Add(-1)) + 1, View: true}
	s.Coarse = now.Sub(q.Since) > record.FineTime-time.Minute
	if s.Coarse {
		s.From = s.From.Floor(record.CoarseStep)
		// A sum cannot be divided, so the view and its timeline cover all that the figures do.
		q.Since = s.From.Time()
		if end := (s.To - 1).Floor(record.CoarseStep).Time().Add(record.CoarseStep); end.Before(now) {
			q.Until = end
			s.To = record.MinuteOf(end)
		}
	}
	step := stepOf(s, min(max(cmp.Or(q.Points, period.DefaultPoints), 2), period.MaxPoints))
	extracts, missing := source(ctx, s)
	table := record.Merge(extracts, s.From.Floor(step), s.To, step)
	present := presentOf(extracts)
	settled := min(s.To, record.MinuteOf(now)-pending)
	v := period.View{
		From: s.From.Floor(step).Time(), To: q.Until.UTC(), StepSeconds: int(step.Seconds()), Points: len(table.Steps),
		Missing: missing, Now: present.Now, Gaps: gaps(table.Observed, s.From, settled),
	}
	chosen := newChoice(q, present, extracts)
	addThings(&v, table, present, chosen, dueSeconds(v, s.From, settled))
	addTimeline(&v, extracts, chosen)
	return v, nil
}

// stepOf returns the shortest step of which so many cover a selection.
func stepOf(s record.Selection, points int) time.Duration {
	fits := func(step time.Duration) bool {
		tooFine := s.Coarse && step < record.CoarseStep
		return !tooFine && int64(s.To-s.From.Floor(step)) <= int64(points)*int64(step/time.Minute)
	}
	for _, minutes := range steps {
		if fits(minutes * time.Minute) {
			return minutes * time.Minute
		}
	}
	step := day
	for !fits(step) {
		step += day
	}
	return step
}

// dueSeconds returns how many seconds of each step of a view lie between two minutes.
func dueSeconds(v period.View, from, to record.Minute) []uint64 {
	due := make([]uint64, v.Points)
	for i := range due {
		minutes := min(record.MinuteOf(v.Time(i+1)), to) - max(record.MinuteOf(v.Time(i)), from)
		due[i] = 60 * uint64(max(minutes, 0))
	}
	return due
}

// presentOf returns the newest judgement, or an empty one.
func presentOf(extracts []record.Extract) (newest period.View) {
	for _, e := range extracts {
		if e.Present == nil || e.Present.Now == nil {
			continue
		}
		if newest.Now == nil || e.Present.Now.Time.After(newest.Now.Time) {
			newest = *e.Present
		}
	}
	return newest
}

func gaps(observed []record.Minute, from, to record.Minute) (list []period.Span) {
	for _, m := range append(observed, to) {
		if end := min(m, to); end > from {
			list = append(list, period.Span{From: from.Time(), To: end.Time()})
		}
		from = max(from, m+1)
	}
	return list
}
