package runaway

import (
	"cmp"
	"slices"
	"time"
)

// count is what a volume has used at a time, and what its disk had free then.
type count struct {
	sample
	used int64
}

// wantsCount reports whether a count of a volume could help to find a culprit.
func (t *trend) wantsCount(dir string, now time.Time) bool {
	return t.isFalling() && t.isOutdated(dir, now)
}

// isOutdated reports whether a new count of a volume would tell more than the last one.
func (t *trend) isOutdated(dir string, now time.Time) bool {
	counts := t.counts[dir]
	if len(counts) == 0 {
		return true
	}
	last := counts[len(counts)-1]
	step := t.level.Room() / 10
	if step <= 0 {
		step = t.percent(1) / 2
	}
	change := max(last.free-t.level.Free, t.level.Free-last.free)
	return change > step || isStale(last, now)
}

func isStale(c count, now time.Time) bool { return now.Sub(c.at) > fallingHorizons*horizon }

// addCount records a count of a volume.
func (t *trend) addCount(dir string, c count) {
	const most = 100 // more than it takes to lose all room in tenths
	if t.counts == nil {
		t.counts = map[string][]count{}
	}
	counts := slices.DeleteFunc(t.counts[dir], func(old count) bool { return isStale(old, c.at) })
	t.counts[dir] = append(counts[max(len(counts)-most, 0):], c)
}

// stake returns the loss that a culprit must mostly account for: one that would use up the room if it happened again.
// If the room is gone already, it is a good part of the disk. Otherwise any small write would get the blame.
func (t *trend) stake() int64 {
	cushion := t.percent(stopPercent)
	if t.level.Room() <= 0 {
		return cushion
	}
	return min(t.loss, max(t.level.Room(), cushion))
}

// growthOf returns by how much a volume has grown, and what its disk has lost meanwhile. It looks back no further than
// it must to see a loss.
func (t *trend) growthOf(dir string, loss int64) (grown, lost int64) {
	counts := t.counts[dir]
	for _, c := range slices.Backward(counts) {
		last := counts[len(counts)-1]
		if c.free-last.free > lost {
			grown = last.used - c.used
			lost = c.free - last.free
		}
		if lost >= loss {
			break
		}
	}
	return grown, lost
}

// blame says where the recent loss of a disk has gone. Its zero value says that this is not known.
type blame struct {
	// volumes are the directories of those that have taken most of it, the fastest first.
	volumes []string
	// elsewhere is set if all volumes together have taken less than half.
	elsewhere bool
}

// blame judges the volumes of the disk. Several are to blame if they grow about equally fast, as replicas do.
func (t *trend) blame(dirs []string) (b blame) {
	if !t.isFalling() {
		return b
	}
	stake := max(t.stake(), 1)
	proven := map[string]float64{} // the part of the stake that each volume has taken
	var possible, highest float64
	for _, dir := range dirs {
		grown, lost := t.growthOf(dir, stake)
		proven[dir] = float64(max(grown, 0)) / float64(max(lost, stake))
		highest = max(highest, proven[dir])
		if lost <= stake/4 {
			possible++ // too little was seen
			continue
		}
		possible += float64(max(grown, 0)) / float64(lost)
	}
	fastest := slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return proven[dir] < highest/2 })
	var together float64
	for _, dir := range fastest {
		together += proven[dir]
	}
	if together <= 0.5 {
		return blame{elsewhere: possible < 0.5}
	}
	slices.SortStableFunc(fastest, func(a, b string) int { return cmp.Compare(proven[b], proven[a]) })
	return blame{volumes: fastest}
}
