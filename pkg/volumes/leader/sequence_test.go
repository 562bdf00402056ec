package leader

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestRandomSequencesLoseNoData")
	seedCount = flag.Uint64("seeds", 0, "how many seeds it runs, instead of 6 with -short and 100 without")
)

// The claims and machines of a sequence. The server has the backups, and is never lost.
var (
	sequenceClaims = []string{"shop/db", "shop/files", "team/db"}
	sequenceNodes  = []string{"server", "agent", "other"}
)

// step is what a user does, or what happens to a machine. It does nothing if its conditions do not
// hold, so a sequence stays valid without any of its steps.
type step struct {
	action action
	claim  string
	node   string
	// snapshot selects one of the saved snapshots, counted from the newest.
	snapshot int
	// variant selects among the forms of the action, such as the flags of a command.
	variant int
	// fault happens after that many jobs of the nodes.
	fault     fault
	afterJobs int
}

func (s step) String() string {
	text := strings.NewReplacer("CLAIM", s.claim, "NAMESPACE", s.namespace(), "NODE", s.node, "SNAPSHOT", fmt.Sprint("snapshot -", s.snapshot)).
		Replace(s.action.forms[s.variant])
	if s.fault != "" {
		text += fmt.Sprintf(", and after %d jobs %s", s.afterJobs, s.fault)
	}
	return text
}

func (s step) namespace() string {
	namespace, _, _ := strings.Cut(s.claim, "/")
	return namespace
}

// randomSequence returns the steps of a seed. Some rounds of work, an accident and a recovery find
// more than steps in any order, which mostly meet no data.
func randomSequence(seed uint64) []step {
	r := rand.New(rand.NewPCG(seed, 0))
	var steps []step
	claim := sequenceClaims[0]
	add := func(choices ...action) {
		s := step{action: choices[r.IntN(len(choices))], claim: claim, node: sequenceNodes[r.IntN(len(sequenceNodes))]}
		s.variant = r.IntN(len(s.action.forms))
		s.snapshot = r.IntN(3) / 2
		if r.IntN(5) == 0 {
			s.claim = sequenceClaims[r.IntN(len(sequenceClaims))]
		}
		if s.action.isCommand && r.IntN(4) == 0 {
			s.fault = faults[r.IntN(len(faults))]
			s.afterJobs = 1 + r.IntN(12)
		}
		steps = append(steps, s)
	}
	for _, claim = range sequenceClaims[:2] {
		add(install)
	}
	for range 3 {
		claim = sequenceClaims[r.IntN(3)/2]
		for range 1 + r.IntN(3) {
			add(write)
			add(backUp, backUp, backUp, move, move, install, copyClaim, bringBack)
		}
		add(write)
		for range 1 + r.IntN(3) {
			add(deleteClaim, deleteNamespace, deleteNamespace, cutOff, cutOff, fillDisk, fillDisk, damageBackup, emptyTrash, install)
		}
		for range 1 + r.IntN(3) {
			add(restoreVolume, undelete, restoreNamespace, restoreNamespace, declareLost, declareLost, evict, restoreCluster, bringBack)
		}
	}
	if seed%2 == 0 {
		return withStandbys(seed, steps)
	}
	return steps
}

// runSequence runs steps in a new cluster. It returns the first violation and the steps up to that.
func runSequence(t *testing.T, steps []step) (found violation, taken []step) {
	t.Run("run", func(t *testing.T) {
		s := newSite(t, slices.ContainsFunc(steps, func(s step) bool { return s.action.needsBtrfs }))
		for i, next := range steps {
			if found = s.take(next); found.rule != "" {
				taken = steps[:i+1]
				return
			}
		}
	})
	return found, taken
}

// shrink leaves out steps and faults for as long as the same rule is violated.
func shrink(t *testing.T, found violation, steps []step) (violation, []step) {
	try := func(shorter []step) bool {
		again, taken := runSequence(t, shorter)
		if again.rule != found.rule {
			return false
		}
		found = again
		steps = taken
		return true
	}
	for before := 0; before != len(steps); {
		before = len(steps)
		for i := len(steps) - 1; i >= 0; i = min(i, len(steps)) - 1 {
			if try(slices.Delete(slices.Clone(steps), i, i+1)) || steps[i].fault == "" {
				continue
			}
			calm := slices.Clone(steps)
			calm[i].fault = ""
			try(calm)
		}
	}
	return found, steps
}

// For one seed: make test-sequences SEED=7 SEEDS=1
func TestRandomSequencesLoseNoData(t *testing.T) {
	t.Parallel()
	need.Privileges(t)
	count := uint64(100)
	if testing.Short() {
		count = 6
	}
	if *seedCount > 0 {
		count = *seedCount
	}
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			found, steps := runSequence(t, randomSequence(seed))
			if found.rule == "" {
				return
			}
			t.Errorf("after %d steps, %s", len(steps), found.rule)
			found, steps = shrink(t, found, steps)
			var lines []string
			for i, s := range steps {
				lines = append(lines, fmt.Sprintf("%2d. %s", i+1, s))
			}
			t.Errorf("the shortest sequence:\n%s\n%s", strings.Join(lines, "\n"), found.details)
		})
	}
}
