package deletions

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// shelf is the directory of a running server. It remembers enough to know when retention has to read the directory.
type shelf struct {
	dir
	limit int64
	full  wakeup.Signal

	mu     sync.Mutex
	used   int64
	oldest time.Time // the earliest end of a burst, or zero
}

func newShelf(d dir) *shelf { return &shelf{dir: d, limit: maxBytes, full: wakeup.New()} }

func (s *shelf) add(e Entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.describe(e); err != nil {
		return err
	}
	s.count(e)
	if s.used > s.limit {
		s.full.Send()
	}
	return nil
}

func (s *shelf) count(e Entry) {
	s.used += e.cost(s.limit)
	if s.oldest.IsZero() || e.Ended.Before(s.oldest) {
		s.oldest = e.Ended
	}
}

// amend replaces the description of a snapshot, unless it was deleted.
func (s *shelf) amend(e Entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !atomicfile.Exists(s.description(e.Name)) {
		return nil
	}
	return s.describe(e)
}

func (s *shelf) discard(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.remove(name)
}

// recount reads all descriptions.
func (s *shelf) recount() ([]Entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	list, err := s.list("")
	if err != nil {
		return nil, err
	}
	s.used, s.oldest = 0, time.Time{}
	for _, e := range list {
		s.count(e)
	}
	return list, nil
}

func (s *shelf) state(now time.Time, keep time.Duration) (isFull, hasExpired bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used > s.limit, !s.oldest.IsZero() && now.Sub(s.oldest) >= keep
}

// removeLeftovers deletes what interrupted writes and deletions have left: files without a description.
func (s *shelf) removeLeftovers(now time.Time, keep time.Duration) error {
	files, err := s.files()
	for _, file := range files {
		isDescribed := NamespaceOf(file) != "" && atomicfile.Exists(s.description(file))
		if isDescribed || file == backup.KeysDir || file == cursorFile || strings.HasSuffix(file, descriptionSuffix) {
			continue
		}
		// A complete file still opens by its name.
		age := time.Hour
		if strings.HasSuffix(file, store.Compressed) {
			age = max(age, keep)
		}
		if info, statErr := os.Stat(s.path(file)); statErr == nil && now.Sub(info.ModTime()) > age {
			err = errors.Join(err, atomicfile.Remove(s.path(file)))
		}
	}
	return err
}

// prune applies the retention until ctx ends. Most passes only compare numbers in memory.
func (r *Recorder) prune(ctx context.Context) {
	var last time.Time
	loop := poll.Loop{Every: time.Minute, Changed: r.shelf.full, Settle: settle, Warning: "failed to delete old snapshots of deleted objects, retrying"}
	_ = loop.Run(ctx, func(ctx context.Context) error { // no error is permanent
		now, keep := time.Now(), r.Keep()
		if last.IsZero() {
			// Nothing expires in this pass, because the API server is still starting.
			if _, err := r.shelf.recount(); err != nil {
				return err
			}
			last = now
			return r.shelf.removeLeftovers(now, keep)
		}
		// The first snapshot of the cluster can be hours away. Until then, nothing else could replace lost keys.
		if err := r.shelf.keepKeys(r.Paths); err != nil {
			log.G(ctx).WithError(err).Debug("failed to save a copy of the cluster's keys")
		}
		isFull, hasExpired := r.shelf.state(now, keep)
		mayAskAgain := now.Sub(last) >= min(keep, time.Hour)
		isExpiryDue := hasExpired && mayAskAgain
		if !isFull && !isExpiryDue {
			return nil
		}
		last = now
		return r.pruneOnce(ctx, now)
	})
}

func (r *Recorder) pruneOnce(ctx context.Context, now time.Time) error {
	list, err := r.shelf.recount()
	if err != nil {
		return err
	}
	// The copies are found after the list was read, so that they include the data of each listed deletion.
	found, err := r.FindCopies(ctx)
	data := dataOf(found)
	data.isComplete = data.isComplete && err == nil
	for _, e := range outdated(list, data, policy{now: now, keep: r.Keep(), limit: r.shelf.limit}) {
		if err := r.shelf.discard(e.Name); err != nil {
			return err
		}
	}
	_, err = r.shelf.recount()
	return err
}
