package podlogs

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// KeepFor counts from the last line of a file.
	KeepFor = 7 * 24 * time.Hour
	// The kept files may take this percentage of their disk, and at most maxBytes.
	maxPercent, maxBytes = 2, 4 << 30
	// minCost is what a small file counts, so that the limit also bounds the number of files.
	minCost = 32 << 10

	// watchEvery lets the logs go before the trash of volumes, which waits five seconds on a full disk.
	watchEvery = 2 * time.Second
	sweepEvery = time.Hour
	// firstSweep leaves the CPU to the start, and gives the kubelet time to learn its pods.
	firstSweep = 20 * time.Second
	// groupDepth is the number of directories above that of a pod.
	groupDepth = 3
)

func costOf(info fs.FileInfo) int64 { return max(info.Size(), minCost) }

// Run deletes what is too old or too much, until ctx is done.
func (k *Keeper) Run(ctx context.Context) error {
	var used int64
	due := time.Now().Add(firstSweep)
	loop := poll.Loop{Changed: k.changed, Settle: time.Second, Backoff: poll.Backoff{Min: time.Minute}, Warning: "failed to delete old logs of pods"}
	return loop.RunTimed(ctx, func(context.Context) (time.Duration, error) {
		kubelet := k.kubelet.Load()
		if kubelet == nil {
			return 0, nil
		}
		if k.disabled.Load() {
			due = time.Now()
			return 0, os.RemoveAll(kubelet.root())
		}
		space, err := disk.Measure(kubelet.LogDir)
		if err != nil {
			return 0, err
		}
		r := room{limit: min(space.Total*maxPercent/100, maxBytes), isShort: func() bool {
			short, _ := disk.Short(kubelet.LogDir, 0) // the component disks reports a disk that fails
			return short
		}}
		used += k.released.Swap(0)
		isInTheWay := used > r.limit || used > 0 && r.isShort()
		now := time.Now()
		if isInTheWay || !now.Before(due) {
			used, err = k.sweep(kubelet.root(), r, now)
		}
		if !now.Before(due) {
			due = now.Add(sweepEvery)
			err = errors.Join(err, k.keepRunning(kubelet, ""))
		}
		if used == 0 {
			return due.Sub(now), err
		}
		return watchEvery, err
	})
}

// room is what a disk has for the logs.
type room struct {
	limit   int64
	isShort func() bool
}

// sweep returns the cost of the files that remain. It goes a tenth below the limit, so that the next sweep is not soon.
func (k *Keeper) sweep(root string, r room, now time.Time) (int64, error) {
	all, err := k.survey(root, 0, now)
	if all.cost <= r.limit && !r.isShort() {
		return all.cost, err
	}
	for all.cost > 0 && (all.cost > r.limit/10*9 || r.isShort()) {
		err = errors.Join(err, k.remove(root, all.giveUp().path))
	}
	return all.cost, err
}

// group is a namespace, a kind or a workload, with the files that only the Keeper has.
type group struct {
	cost   int64
	groups []*group
	files  []endedFile // of a workload, the oldest first
}

type endedFile struct {
	path  string
	cost  int64
	ended time.Time
}

// giveUp takes the oldest file out of the largest group at each level. So neither a namespace nor a workload loses
// a file to a larger one.
func (g *group) giveUp() (file endedFile) {
	if len(g.groups) == 0 {
		file, g.files = g.files[0], g.files[1:]
	} else {
		file = slices.MaxFunc(g.groups, func(a, b *group) int { return cmp.Compare(a.cost, b.cost) }).giveUp()
	}
	g.cost -= file.cost
	return file
}

// survey returns the group of a directory, and deletes its expired files.
func (k *Keeper) survey(dir string, depth int, now time.Time) (*group, error) {
	if depth == groupDepth {
		return k.surveyWorkload(dir, now)
	}
	g := new(group)
	entries, err := os.ReadDir(dir)
	err = unlessGone(err)
	for _, e := range entries {
		part, failed := k.survey(filepath.Join(dir, e.Name()), depth+1, now)
		g.groups = append(g.groups, part)
		g.cost += part.cost
		err = errors.Join(err, failed)
	}
	return g, err
}

func (k *Keeper) surveyWorkload(dir string, now time.Time) (*group, error) {
	g := new(group)
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		switch {
		case err != nil || !info.Mode().IsRegular() || isShared(info):
			return unlessGone(err)
		case info.Size() == 0 || now.Sub(info.ModTime()) > KeepFor:
			return k.remove(filepath.Join(dir, "..", "..", ".."), path)
		}
		g.files = append(g.files, endedFile{path: path, cost: costOf(info), ended: info.ModTime()})
		g.cost += costOf(info)
		return nil
	})
	slices.SortFunc(g.files, func(a, b endedFile) int { return a.ended.Compare(b.ended) })
	return g, err
}

// remove deletes a file, and the directories below root that it leaves empty.
func (k *Keeper) remove(root, path string) error {
	k.linking.Lock()
	defer k.linking.Unlock()
	err := unlessGone(os.Remove(path))
	for dir := filepath.Dir(path); dir != root && os.Remove(dir) == nil; {
		dir = filepath.Dir(dir)
	}
	return err
}
