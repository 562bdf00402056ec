package runaway

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// countRest is the pause after a count of a volume, as a multiple of its duration.
const countRest = 3

// watch follows one disk. Only the loop of the guard uses it.
type watch struct {
	dir    string
	gauge  disks.Gauge
	trends map[resource]*trend
	// counting has the volumes that are being counted, and nextCount the end of their rests.
	counting  map[string]bool
	nextCount map[string]time.Time
	stop      *stop // that is under way, or nil

	// cause is what has last taken the room of a resource. It holds until more than causeUntil of that is free.
	cause      string
	causeOf    resource
	causeUntil int64
}

// resources has space first, because XFS and ZFS derive their free inodes from it.
var resources = []resource{space, inodes}

func newWatch(dir string) *watch {
	return &watch{
		dir: dir, trends: map[resource]*trend{space: {fastest: 4 << 30, smallBurst: 64 << 20}, inodes: {fastest: 200_000, smallBurst: 2000}},
		counting: map[string]bool{}, nextCount: map[string]time.Time{},
	}
}

// levels are those of a disk at one time.
type levels struct{ space, inodes disk.Level }

func read(ctx context.Context, dir string, gauge disks.Gauge) (levels, error) {
	return disk.Ask(ctx, disk.Request{Dir: dir, Operation: "read levels of", Limit: disk.Patience}, func() (l levels, err error) {
		l.space, l.inodes, err = gauge.Read()
		return l, err
	})
}

func (w *watch) observe(l levels, now time.Time) {
	w.trends[space].observe(l.space, now)
	w.trends[inodes].observe(l.inodes, now)
}

// counted is the result of a count.
type counted struct {
	watch         *watch
	dir           string
	began         time.Time
	used          disks.Share
	before, after levels
	err           error
}

// outdated returns the volumes that need a count: to find a culprit, or to see whether a held one has shrunk.
func (w *watch) outdated(volumes []volume, held []hold) (dirs []string) {
	now := time.Now()
	for _, v := range volumes {
		if w.trends[space].wantsCount(v.dir, now) || w.trends[inodes].wantsCount(v.dir, now) {
			dirs = append(dirs, v.dir)
		}
	}
	for _, h := range held {
		if h.Disk == w.dir && w.trends[h.Resource].isOutdated(h.Dir, now) {
			dirs = append(dirs, h.Dir)
		}
	}
	return dirs
}

// of returns the amount of a resource that was counted.
func (c counted) of(r resource) int64 {
	if r == inodes {
		return c.used.Inodes
	}
	return c.used.Bytes
}

// startCounts counts volumes. Each has a task of its own, so that one with millions of files does not delay the others.
func (w *watch) startCounts(ctx context.Context, dirs []string, tasks *sync.WaitGroup, deliver func(counted)) {
	now := time.Now()
	before := levels{w.trends[space].level, w.trends[inodes].level}
	gauge := w.gauge
	for _, dir := range dirs {
		if w.counting[dir] || now.Before(w.nextCount[dir]) {
			continue
		}
		w.counting[dir] = true
		tasks.Go(func() {
			c := counted{watch: w, dir: dir, began: now, before: before}
			c.used, c.err = disks.CountTree(ctx, dir)
			if c.err == nil {
				c.after, c.err = read(ctx, w.dir, gauge)
			}
			deliver(c)
		})
	}
}

func (w *watch) addCount(c counted, now time.Time) {
	delete(w.counting, c.dir)
	w.nextCount[c.dir] = now.Add(countRest * now.Sub(c.began))
	if c.err != nil { // such a volume gets no blame
		w.nextCount[c.dir] = now.Add(longestPause)
		return
	}
	w.trends[space].addCount(c.dir, count{sample{now, (c.before.space.Free + c.after.space.Free) / 2}, c.used.Bytes})
	w.trends[inodes].addCount(c.dir, count{sample{now, (c.before.inodes.Free + c.after.inodes.Free) / 2}, c.used.Inodes})
}

// keepOnly forgets the other volumes.
func (w *watch) keepOnly(dirs []string) {
	maps.DeleteFunc(w.nextCount, func(dir string, _ time.Time) bool { return !slices.Contains(dirs, dir) })
	for _, t := range w.trends {
		maps.DeleteFunc(t.counts, func(dir string, _ []count) bool { return !slices.Contains(dirs, dir) })
	}
}

// judge notes the cause of the disk's loss. It returns the volumes whose writers must stop now, and what they use up.
func (w *watch) judge(volumes []volume) ([]volume, resource) {
	if w.cause != "" && w.trends[w.causeOf].level.Free > w.causeUntil {
		w.cause = ""
	}
	hasCause := false
	for _, r := range resources {
		t := w.trends[r]
		b := t.blame(dirsOf(volumes))
		culprits := slices.DeleteFunc(slices.Clone(volumes), func(v volume) bool { return !slices.Contains(b.volumes, v.dir) })
		isDue := len(culprits) > 0 && t.isDue()
		isKnown := len(culprits) > 0 || b.elsewhere
		comesFirst := isKnown && !hasCause
		if comesFirst || isDue {
			hasCause = true
			w.noteCause(r, culprits)
		}
		if isDue {
			return culprits, r
		}
	}
	return nil, ""
}

func (w *watch) noteCause(r resource, culprits []volume) {
	t := w.trends[r]
	var claims []string
	for _, v := range culprits {
		claims = append(claims, v.claim)
	}
	w.cause = "most of its recent growth is outside the files of the claims that pods write to"
	if len(claims) > 0 {
		w.cause = "most of its recent growth is in the volume of " + strings.Join(claims, " and of ")
	}
	w.causeOf = r
	w.causeUntil = t.level.Free + t.stake()/2
}

func dirsOf(volumes []volume) (dirs []string) {
	for _, v := range volumes {
		dirs = append(dirs, v.dir)
	}
	return dirs
}

func (w *watch) pressure(isHeld bool) disk.Pressure {
	p := disk.Pressure{Dir: w.dir, Stopping: w.stop != nil, Held: isHeld, Imminent: isHeld, Cause: w.cause}
	for _, t := range w.trends {
		p.Falling = p.Falling || t.isFalling()
		p.Imminent = p.Imminent || t.isImminent()
	}
	return p
}

func (w *watch) pause() time.Duration { return min(w.trends[space].pause(), w.trends[inodes].pause()) }
