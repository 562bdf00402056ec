package runaway

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

const (
	mb = 1 << 20
	gb = 1 << 30
	// host is the name of what writes outside the volumes.
	host = "host"
)

// writing returns how many bytes something has written after a time.
type writing func(time.Duration) int64

func steadily(perSecond int64) writing {
	return func(d time.Duration) int64 { return int64(float64(perSecond) * d.Seconds()) }
}

func inBursts(bytes int64, every time.Duration) writing {
	return func(d time.Duration) int64 { return bytes * int64(d/every) }
}

func (w writing) upTo(bytes int64) writing {
	return func(d time.Duration) int64 { return min(w(d), bytes) }
}

func (w writing) after(delay time.Duration) writing {
	return func(d time.Duration) int64 { return w(max(d-delay, 0)) }
}

// simulation is a disk on a simulated clock. The kubelet watches it, unless it is separate.
type simulation struct {
	total, free int64
	isSeparate  bool
	writers     map[string]writing
}

// outcome is the state when a stop begins, when the disk is full, or after two hours.
type outcome struct {
	stopped string
	*watch
}

func (o outcome) level() disk.Level { return o.trends[space].level }

func (s simulation) run() outcome {
	w := newWatch("disk")
	var volumes []volume
	for _, name := range slices.Sorted(maps.Keys(s.writers)) {
		if name != host {
			volumes = append(volumes, volume{dir: name, claim: name})
		}
	}
	began := time.Now()
	for passed := time.Duration(0); passed < 2*time.Hour; passed += w.pause() {
		now := began.Add(passed)
		l := levels{space: disk.Level{Total: s.total, Free: s.free}}
		if !s.isSeparate {
			l.space.Threshold = s.total / 20
		}
		for _, written := range s.writers {
			l.space.Free -= written(passed)
		}
		w.observe(l, now)
		culprits, _ := w.judge(volumes)
		hasSettled := passed > horizon && w.trends[space].loss == 0
		if len(culprits) > 0 || l.space.Free <= 0 || hasSettled {
			return outcome{strings.Join(dirsOf(culprits), " "), w}
		}
		for _, v := range volumes {
			if w.trends[space].wantsCount(v.dir, now) {
				w.addCount(counted{dir: v.dir, began: now, used: disks.Share{Bytes: s.writers[v.dir](passed)}, before: l, after: l}, now)
			}
		}
	}
	return outcome{"", w}
}

func TestFastWriterStopsBeforeAnyCopyGoes(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		s := simulation{total: gb + random.Int64N(1<<random.IntN(7)*gb), isSeparate: random.IntN(4) == 0}
		s.free = s.total / 100 * (30 + random.Int64N(60))
		rate := (25 + random.Int64N(76)) * mb
		greedy := steadily(rate)
		if random.IntN(2) == 0 {
			greedy = inBursts(rate/4, time.Second/4)
		}
		s.writers = map[string]writing{"greedy": greedy.after(time.Duration(random.IntN(9000)) * time.Millisecond), "db": steadily(mb / 2), host: steadily(mb / 10)}
		o := s.run()
		leavesCopies := o.level().Spare() > s.total/100*2 && o.trends[space].floor() > s.total/100*7
		isLate := o.level().Free <= s.total/100*(5+stopPercent+maxLeadPercent)
		if o.stopped != "greedy" || !leavesCopies || !isLate {
			t.Fatalf("at %d MB/s, with %d MB free at first, %q is stopped at %+v", rate/mb, s.free/mb, o.stopped, o.level())
		}
	}
}

func TestSlowWriterStopsOnlyMinutesBeforeTheThreshold(t *testing.T) {
	t.Parallel()
	const rate = mb / 10
	for _, isSeparate := range []bool{false, true} {
		for _, growth := range []writing{steadily(rate), inBursts(30*rate, 30*time.Second)} {
			s := simulation{total: 20 * gb, free: gb + 250*mb, isSeparate: isSeparate, writers: map[string]writing{"db": growth, "idle": steadily(0)}}
			if isSeparate {
				s.free -= gb
			}
			o := s.run()
			if left := time.Duration(o.level().Room()/rate) * time.Second; o.stopped != "db" || left < time.Minute || left > 6*time.Minute {
				t.Errorf("%q is stopped %s before the threshold, at %+v", o.stopped, left, o.level())
			}
		}
	}
}

func TestWhoIsStopped(t *testing.T) {
	t.Parallel()
	const elsewhere = "is outside the files"
	fast, slow := steadily(100*mb), steadily(mb/2)
	for name, c := range map[string]struct {
		writers        map[string]writing
		stopped, cause string
	}{
		"a write that ends in time":   {writers: map[string]writing{"import": fast.upTo(7 * gb)}},
		"one from the page cache":     {writers: map[string]writing{"import": steadily(2 * gb).upTo(5 * gb)}},
		"the host":                    {writers: map[string]writing{host: fast, "db": slow}, cause: elsewhere},
		"the host, beside a busy one": {writers: map[string]writing{host: fast, "db": steadily(40 * mb)}, cause: elsewhere},
		"the host, at once":           {writers: map[string]writing{host: inBursts(9*gb-400*mb, time.Minute).upTo(9*gb - 400*mb), "db": steadily(mb / 20)}},
		"the host, after an import":   {writers: map[string]writing{host: fast.after(80 * time.Second), "import": fast.upTo(7 * gb)}, cause: elsewhere},
		"a volume, after the host":    {writers: map[string]writing{host: fast.upTo(7 * gb), "greedy": fast.after(80 * time.Second)}, stopped: "greedy", cause: "greedy"},
		"two replicas":                {writers: map[string]writing{"a": steadily(50 * mb), "b": steadily(45 * mb), "db": slow}, stopped: "a b", cause: "of a and of b"},
	} {
		o := simulation{total: 10 * gb, free: 9 * gb, writers: c.writers}.run()
		if o.stopped != c.stopped || !strings.Contains(o.cause, c.cause) {
			t.Errorf("%s: %q is stopped at %+v, with the cause %q", name, o.stopped, o.level(), o.cause)
		}
	}
}

func TestCalmDiskIsNotCounted(t *testing.T) {
	t.Parallel()
	o := simulation{total: 40 * gb, free: 30 * gb, writers: map[string]writing{"db": steadily(mb)}}.run()
	if len(o.trends[space].counts) > 0 || o.pause() != longestPause || o.pressure(false) != (disk.Pressure{Dir: "disk"}) {
		t.Errorf("it has %d counts, the pause %s and %+v", len(o.trends[space].counts), o.pause(), o.pressure(false))
	}
}

func TestHoldEndsWithRoomAndLastsLongerEachTime(t *testing.T) {
	t.Parallel()
	o := simulation{total: 10 * gb, free: 9 * gb, writers: map[string]writing{"greedy": steadily(100 * mb)}}.run()
	little, much := o.level(), o.level()
	little.Free += 100 * mb
	much.Free += gb
	all := newHolds()
	now := time.Now()
	var lengths []time.Duration
	for range 3 {
		all.add(hold{Dir: "greedy", Room: o.level().Room(), Regain: o.trends[space].regain(), Since: now})
		h := all.of("greedy")
		if h.mayEnd(little, now.Add(repeatWindow)) {
			t.Fatal("a little room ends the hold")
		}
		for !h.mayEnd(much, now) {
			now = now.Add(time.Second)
		}
		lengths = append(lengths, now.Sub(h.Since))
		delete(all.current, "greedy")
	}
	if got := fmt.Sprint(lengths); got != "[15s 1m0s 4m0s]" {
		t.Errorf("the holds last %s", got)
	}
}

func TestHoldEndsWhenTheVolumeIsEmptiedAlthoughOthersTookTheRoom(t *testing.T) {
	t.Parallel()
	h := hold{Room: 100 * mb, Regain: 200 * mb}.count(120 * mb)
	crowded := disk.Level{Total: 4 * gb, Free: 210 * mb, Threshold: 200 * mb}
	if h.count(100*mb).mayEnd(crowded, time.Now()) || !h.count(0).mayEnd(crowded, time.Now()) {
		t.Errorf("it lacks %d bytes with most of its files, and %d without", h.count(100*mb).lacks(crowded), h.count(0).lacks(crowded))
	}
}

func TestSmallBurstOnACrowdedDiskStopsNobody(t *testing.T) {
	t.Parallel()
	s := simulation{total: 1500 * mb, free: 157 * mb, writers: map[string]writing{"db": steadily(15 * mb).upTo(45 * mb).after(time.Minute)}}
	if o := s.run(); o.stopped != "" {
		t.Errorf("a burst is stopped at %+v", o.level())
	}
	s.writers["db"] = steadily(15 * mb).after(time.Minute)
	if o := s.run(); o.stopped != "db" || o.level().Room() <= 0 {
		t.Errorf("of a writer that goes on, %q is stopped at %+v", o.stopped, o.level())
	}
}
