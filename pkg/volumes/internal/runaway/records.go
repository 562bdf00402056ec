package runaway

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func (g *Guard) holdsFile() string { return volumedir.At(g.node.Paths.LocalStorage).StoppedFile() }

func (g *Guard) currentHolds() []hold {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.holds.list()
}

func (g *Guard) changeHolds(change func(holds)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(g.holds)
	g.isUnsaved = true
}

func (g *Guard) loadHolds() error {
	var stored []hold
	_, err := atomicfile.ReadJSON(g.holdsFile(), &stored)
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, h := range stored {
		if slices.Contains(resources, h.Resource) {
			g.holds.current[h.Dir] = h
		}
	}
	return err
}

// saveHolds stores the holds if they have changed. While the disk rejects that, they hold until kelp restarts.
func (g *Guard) saveHolds() error {
	if !g.isUnsaved {
		return nil
	}
	err := writeHolds(g.holdsFile(), g.currentHolds())
	g.isUnsaved = err != nil
	return err
}

func writeHolds(file string, list []hold) error {
	if len(list) == 0 {
		return atomicfile.Remove(file)
	}
	if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteJSON(file, list)
}

// release ends the holds on a disk that has room again, and those of volumes that are gone.
func (g *Guard) release(ctx context.Context, w *watch) {
	for _, h := range g.currentHolds() {
		if h.Disk != w.dir {
			continue
		}
		if h.mayEnd(w.trends[h.Resource].level, time.Now()) || !atomicfile.Exists(h.Dir) {
			g.changeHolds(func(hs holds) { delete(hs.current, h.Dir) })
			log.G(ctx).WithField("name", h.Claim).WithField("path", h.Dir).Info("released volume that had filled its disk")
		}
	}
}

// report has a problem for each hold that keeps a pod waiting, and gives each such pod an event.
func (g *Guard) report(ctx context.Context, volumes []volume) {
	var problems []error
	told := map[types.UID]bool{}
	for _, h := range g.currentHolds() {
		waiting := h.waiting(volumes)
		if len(waiting) == 0 {
			continue
		}
		p := h.problem(g.node.Name, g.watches[h.Disk].trends[h.Resource].level)
		problems = append(problems, p)
		for _, w := range waiting {
			if !g.told[w.Pod.UID] {
				g.tasks.Go(func() { g.node.Warn(ctx, w.Pod, p.Cause) })
			}
			told[w.Pod.UID] = true
		}
	}
	g.told = told
	health.Report(ctx, health.VolumeFillsDisk, errors.Join(problems...))
}

// publish passes on the pressure of each disk that is not calm.
func (g *Guard) publish() error {
	var all []disk.Pressure
	for _, dir := range slices.Sorted(maps.Keys(g.watches)) {
		isHeld := slices.ContainsFunc(g.currentHolds(), func(h hold) bool { return h.Disk == dir })
		if p := g.watches[dir].pressure(isHeld); p != (disk.Pressure{Dir: dir}) {
			all = append(all, p)
		}
	}
	if slices.Equal(all, g.published) {
		return nil
	}
	if err := disk.SetPressures(g.node.Paths.RunDir, all); err != nil {
		return err
	}
	g.published = all
	return nil
}
