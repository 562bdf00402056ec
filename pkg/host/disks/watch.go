package disks

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

const (
	measureEvery = 10 * time.Second
	// countPause is the pause after a count as a multiple of its duration.
	countPause = 50
)

// Watch returns the component that reports the problems of this machine's disks.
func Watch(current func() config.Config, find FindStatic) supervisor.Component {
	return supervisor.Component{Name: names.Disks, Run: func(ctx context.Context) error {
		w := &watcher{patience: disk.Patience, writePatience: disk.WritePatience}
		static := &staticVolumes{find: find, used: map[string]time.Time{}}
		defer w.tasks.Wait()
		return poll.Loop{Every: measureEvery}.Run(ctx, func(ctx context.Context) error {
			cfg := current()
			dirs := append(Dirs(cfg), static.dirs(ctx, cfg.Paths(), time.Now())...)
			w.pass(ctx, cfg, dirs, time.Now())
			return nil
		})
	}}
}

// watcher checks and counts each disk in a task of its own, so that a slow one delays no other.
type watcher struct {
	patience, writePatience time.Duration
	tasks                   sync.WaitGroup

	mu    sync.Mutex
	disks []*watched
}

// watched is a disk with the results of its tasks.
type watched struct {
	measured           Disk
	check              check
	count              count
	checking, counting bool
}

// count is the last result of Count.
type count struct {
	shares []Share
	used   int64 // Disk.Used at that time
	next   time.Time
}

// due reports whether to count. A backup disk that has not changed since its last count may be asleep.
func (c count) due(d Disk, now time.Time) bool {
	maySleep := d.Role == Backups && !c.next.IsZero() && d.Used == c.used
	return !maySleep && !now.Before(c.next)
}

func (w *watcher) pass(ctx context.Context, cfg config.Config, dirs []Dir, now time.Time) {
	measured := Measure(ctx, dirs, w.patience)
	for i, d := range measured {
		if d.Err == nil && d.short() {
			measured[i].Growth = growthOf(ctx, cfg, d)
		}
	}
	w.update(ctx, func() {
		var list []*watched
		for _, d := range measured {
			known := w.remember(d)
			list = append(list, known)
			if d.Err == nil {
				w.startCheck(ctx, known, now)
				w.startCount(ctx, cfg, known, now)
			}
		}
		w.disks = list
	})
}

// remember returns the entry for a measurement. After a failed one, the former figures still hold.
func (w *watcher) remember(d Disk) *watched {
	for _, known := range w.disks {
		switch {
		case known.measured.Dir != d.Dir:
		case d.Err != nil:
			known.measured.Err = d.Err
			return known
		case known.measured.id == d.id:
			known.measured = d
			return known
		}
	}
	return &watched{measured: d}
}

func (w *watcher) startCheck(ctx context.Context, known *watched, now time.Time) {
	if known.checking || !known.check.due(now) {
		return
	}
	known.checking = true
	before := *known
	w.tasks.Go(func() {
		result := before.check.next(ctx, before.measured, now, w.writePatience)
		w.update(ctx, func() {
			known.check = result
			known.checking = false
		})
	})
}

func (w *watcher) startCount(ctx context.Context, cfg config.Config, known *watched, now time.Time) {
	d := known.measured
	if !d.short() || d.Role == Static { // Count does not know static volumes
		known.count = count{next: known.count.next}
		return
	}
	if known.counting || !known.count.due(d, now) || ConditionOf(known.check.err) == Unresponsive {
		return
	}
	known.counting = true
	w.tasks.Go(func() {
		began := time.Now()
		shares, _ := Count(ctx, cfg, d) // the problem is true without them
		w.update(ctx, func() {
			known.count = count{shares: shares, used: d.Used, next: now.Add(countPause * time.Since(began))}
			known.counting = false
		})
	})
}

// update makes a change, and reports the problems that result.
func (w *watcher) update(ctx context.Context, change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
	var problems []error
	for _, known := range w.disks {
		d := known.measured
		d.Btrfs = known.check.btrfs
		d.Usage = known.count.shares
		if d.Err == nil {
			d.Err = known.check.err
		}
		for _, p := range d.Problems() {
			problems = append(problems, p)
		}
	}
	health.Report(ctx, health.DiskLow, errors.Join(problems...))
}
