package save

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// outcome is what the snapshots in a directory amount to.
type outcome struct {
	newest    store.Entry // valid one
	succeeded store.Entry // the newest that has all its volumes, and is in the bucket if there is one
	valid     int
	// incomplete says what the last scheduled snapshot lacks, unless a later one makes up for it.
	incomplete error
	damaged    error
}

// outcomeOf judges a list that starts with the oldest snapshot.
func outcomeOf(list []store.Entry, hasBucket bool) (o outcome) {
	var volumes error
	for _, e := range list {
		if e.Problem == store.Damaged {
			o.damaged = hint.New(e.Location+": "+e.Problem, "check the disk; to delete the file, and its backups of volumes unless a bucket has a copy of it: kelp snapshot delete "+e.Name)
		}
		if e.Problem != "" {
			continue
		}
		o.newest, o.valid = e, o.valid+1
		if succeeded(e, hasBucket) {
			o.succeeded = e
		}
		switch scheduled := e.Reason == store.Scheduled; {
		case scheduled && e.LacksVolumes():
			volumes = errIncomplete(e)
		case scheduled, e.Volumes != nil && !e.LacksVolumes():
			volumes = nil
		}
	}
	o.incomplete = cmp.Or(volumes, o.newest.ImagesError())
	return o
}

func succeeded(e store.Entry, hasBucket bool) bool {
	awaitsUpload := hasBucket && (e.Uploaded == "" || e.AwaitsImages)
	return !awaitsUpload && !e.LacksVolumes() && len(e.LacksImages) == 0
}

func errIncomplete(e store.Entry) error {
	return fmt.Errorf("snapshot %s lacks %s", e.Name, cmp.Or(e.Lacks(), "volumes"))
}

// CheckOverdue returns an error if two scheduled times have passed since the last success, and the
// second snapshot has had its time. Later ones can have succeeded, and be on a disk that is missing.
func CheckOverdue(schedule cron.Schedule, last, now time.Time, jitter time.Duration) error {
	second := schedule.Next(schedule.Next(last.In(now.Location())))
	patience := min(retryInterval, schedule.Next(second).Sub(second))
	if second.IsZero() || now.Before(second.Add(jitter+patience)) {
		return nil
	}
	return fmt.Errorf("kelp has found no successful snapshot since %s", last.UTC().Format(time.RFC3339))
}

// observe records the content of the directory.
func (s *Scheduler) observe(list []store.Entry) outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	hasBucket := s.source().S3.Enabled()
	s.outcome = outcomeOf(list, hasBucket)
	i := slices.IndexFunc(list, func(e store.Entry) bool { return e.Name == s.uploading })
	switch {
	case i < 0:
	case succeeded(list[i], hasBucket):
		s.counts.Saved, s.uploading = s.counts.Saved+1, ""
	case s.uploadErr != nil, len(list[i].LacksImages) > 0:
		s.counts.Failed, s.uploading = s.counts.Failed+1, ""
	}
	return s.outcome
}

// reportSchedule reports the problems of the server that saves the scheduled snapshots, and has done so
// with this schedule since a time. They leave it ready, because their cause is usually elsewhere.
func (s *Scheduler) reportSchedule(ctx context.Context, schedule cron.Schedule, since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, incomplete := s.outcome.succeeded.Created, s.incomplete()
	if elsewhere := lastOf(s.turns.succeeded); elsewhere.After(last) {
		last = elsewhere
	}
	fromWrongClock := last.After(s.now().Add(time.Minute)) // it would hide all later failures
	if last.After(since) && !fromWrongClock {
		since = last
	}
	s.scheduling = true
	health.Report(ctx, health.SnapshotIncomplete, incomplete)
	err := CheckOverdue(schedule, since, s.now(), time.Duration(s.Settings().Jitter))
	if err != nil {
		err = fmt.Errorf("%w; they are saved in %s", err, s.source().Dir)
	}
	health.Report(ctx, health.SnapshotOverdue, err)
}

// incomplete says what the last scheduled snapshot lacks, on whichever server it is. The caller must have the lock.
func (s *Scheduler) incomplete() error {
	if s.turns.last != nil {
		return s.turns.incomplete()
	}
	return s.outcome.incomplete
}

// endSchedule leaves those problems to the next leader.
func (s *Scheduler) endSchedule(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scheduling, s.saveErr, s.turns = false, nil, turns{}
	health.Forget(ctx)
}

// Counts are statistics of this server's snapshots since the start of kelp. A snapshot has succeeded
// when it has all its volumes, and is in the bucket if there is one.
type Counts struct {
	Valid  int // existing valid snapshots
	Saved  int // scheduled snapshots that succeeded
	Failed int // scheduled snapshots that did not
	// Duration is how long the last scheduled snapshot took, 0 if there was none.
	Duration time.Duration
	Newest   time.Time // creation time of the newest snapshot that succeeded, zero if there is none
	Size     int64     // of that snapshot, in bytes
	// Failing is whether the last scheduled snapshot failed or is incomplete, or uploads fail.
	Failing bool
}

// Counts returns the statistics. It is safe for concurrent use.
func (s *Scheduler) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, o := s.counts, s.outcome
	c.Valid, c.Newest, c.Size = o.valid, o.succeeded.Created, o.succeeded.Size
	incomplete := s.scheduling && s.incomplete() != nil
	c.Failing = incomplete || cmp.Or(s.saveErr, s.uploadErr, s.bucketErr) != nil
	return c
}

// count records the result of a scheduled snapshot.
func (s *Scheduler) count(e store.Entry, took time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.saveErr = err; err == nil {
		s.counts.Duration = took
	}
	switch {
	case err != nil, e.LacksVolumes():
		s.counts.Failed++
	case s.source().S3.Enabled():
		s.uploading = e.Name
	default:
		s.counts.Saved++
	}
}
