package leader

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// unreadableEntry stands in the place of a reason for an entry whose description the test has damaged.
const unreadableEntry volumedir.Reason = "unreadable"

// A wrong clock is imitated by the dates that it would have recorded.
var misdate = action{
	forms: []string{
		"date the backups a year ahead", "date the backups a year back", "date the backups now",
		"date the trash a year ahead", "date the trash a year back",
	},
	onlyData: true,
	run: func(_ context.Context, s *site, next step) effect {
		s.clockWasWrong = true
		date := time.Now().AddDate([]int{1, -1, 0, 1, -1}[next.variant], 0, 0)
		if next.variant < 3 {
			s.redateBackups(date)
			return effect{}
		}
		s.changeEntries(func(e *volumedir.Entry) {
			e.Deleted = date
			e.Until = date
		})
		return effect{}
	},
}

// changeEntries changes the readable descriptions in the trash of all nodes.
func (s *site) changeEntries(change func(*volumedir.Entry)) {
	for _, file := range s.filesOnNodes(".trash/*/entry.json") {
		var e volumedir.Entry
		if _, err := atomicfile.ReadJSON(file, &e); err == nil {
			change(&e)
			must(s.t, atomicfile.WriteJSON(file, e), os.Chtimes(file, e.Deleted, e.Deleted)) // the entry does not age
		}
	}
}

func (s *site) filesOnNodes(pattern string) (all []string) {
	for _, name := range s.nodes {
		files, _ := filepath.Glob(filepath.Join(s.machines[name].Paths.LocalStorage, pattern)) // the patterns are valid
		all = append(all, files...)
	}
	return all
}

var damageRecords = action{
	forms:    []string{"damage the descriptions in the trash", "damage the histories of the volumes", "damage the catalogs"},
	onlyData: true,
	run: func(_ context.Context, s *site, next step) effect {
		files, _ := filepath.Glob(s.dir.Path + "/volumes/*/" + catalog.File) // the pattern is valid
		switch next.variant {
		case 0:
			files = s.filesOnNodes(".trash/*/entry.json")
		case 1:
			files = s.filesOnNodes("*.stamp")
			s.lacksStamps = true
		}
		for _, file := range files {
			must(s.t, os.Truncate(file, 5))
		}
		return effect{}
	},
}

var recreate = action{
	forms: []string{"delete CLAIM, create it again on NODE, and let everything expire"},
	run: func(ctx context.Context, s *site, next step) effect {
		former := boundCopy(s.findCopies(), next.claim)
		if !former.inUse || !s.remove(next.claim) {
			return effect{}
		}
		install.run(ctx, s, next)
		v, found := s.volumeOf(next.claim)
		if !found {
			return effect{}
		}
		v.Claim.CreationTimestamp = metav1.Now()
		must(s.t, s.api.Tracker().Update(claimResource, v.Claim, v.Claim.Namespace))
		s.expire(ctx, s.nodes...)
		return effect{mayDelete: foundCopy.isExpendable}
	},
}

var useFormat6 = action{
	forms:    []string{"run format 6 on all nodes"},
	onlyData: true,
	run: func(_ context.Context, s *site, _ step) effect {
		s.lacksStamps = true
		for _, name := range s.nodes {
			s.format6.Store(name, true)
		}
		return effect{}
	},
}

var upgrade = action{
	forms:    []string{"upgrade all nodes", "upgrade all nodes but the agent"},
	onlyData: true,
	run: func(_ context.Context, s *site, next step) effect {
		if s.runsFormat6("server") { // the leader of the test has numbered the backups, which format 6 does not
			s.changeBackups(func(b *repository.Backup) { b.Stamp = nil })
		}
		for _, name := range s.nodes {
			if name != "agent" || next.variant == 0 {
				s.format6.Delete(name)
			}
		}
		return effect{}
	},
}

func (s *site) runsFormat6(name string) bool {
	_, found := s.format6.Load(name)
	return found
}

// asFormat6 removes what a node of format 6 ignores in a job, and records the arrival of a volume as that node would.
func (s *site) asFormat6(name string, j *job.Job) {
	j.Stamp = nil
	j.Origin.Stamp = nil
	for i := range j.Targets {
		j.Targets[i].History = nil
	}
	if j.Kind == job.Swap && j.Origin.Reason == volumedir.NodeLost {
		dir := s.machines[name].Paths.LocalStorage + "/.arrivals"
		file := fmt.Sprintf("%s/%.8x", dir, sha256.Sum256([]byte(j.Operation)))
		must(s.t, os.MkdirAll(dir, 0o700), os.WriteFile(file, nil, 0o600))
	}
}

// withHazards adds wrong clocks, damaged records, recreated claims or format 6 to a sequence, and lets backups expire.
func withHazards(seed uint64, plain []step) []step {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 2)), nodes: sequenceNodes}
	upgradeAt := -1
	if seed%5 == 0 {
		g.add(useFormat6)
		upgradeAt = len(plain)/4 + g.IntN(len(plain)/2)
	}
	for i, next := range plain {
		g.steps = append(g.steps, next)
		g.claim = next.claim
		switch {
		case i == upgradeAt:
			g.add(upgrade)
		case seed%5 == 1 && g.IntN(5) == 0:
			g.add(misdate)
		case seed%5 == 2 && g.IntN(8) == 0:
			g.add(damageRecords)
		case seed%5 == 3 && g.IntN(12) == 0:
			g.add(recreate)
		case g.IntN(12) == 0:
			g.add(expireBackups)
		}
	}
	g.addRetention()
	return g.steps
}
