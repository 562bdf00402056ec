package leader

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/tests/need"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestRandomSequencesLoseNoData")
	seedCount = flag.Uint64("seeds", 0, "how many seeds it runs, instead of 6 with -short and 100 without")
	shrinks   = flag.Bool("shrink", true, "whether it searches for the shortest sequence after a failure")
)

// The claims and machines of a sequence. The server has the backups, and is never lost.
var (
	sequenceClaims = []string{"shop/db", "shop/files", "team/db"}
	sequenceNodes  = []string{"server", "agent", "other"}
	// With automatic failover, all of these but the agent are servers.
	failoverNodes = []string{"server", "agent", "other", "third"}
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
	// fault happens after that many jobs of the nodes. If from is set, jobs count only once a transfer has
	// reached that step.
	fault     fault
	afterJobs int
	from      operation.Step
}

func (s step) String() string {
	text := strings.NewReplacer("CLAIM", s.claim, "NAMESPACE", s.namespace(), "NODE", s.node, "SNAPSHOT", fmt.Sprint("snapshot -", s.snapshot)).
		Replace(s.action.forms[s.variant])
	switch {
	case s.fault == "":
	case s.from != "":
		text += fmt.Sprintf(", and %d jobs into the step %s %s", s.afterJobs, s.from, s.fault)
	default:
		text += fmt.Sprintf(", and after %d jobs %s", s.afterJobs, s.fault)
	}
	return text
}

func (s step) namespace() string {
	namespace, _, _ := strings.Cut(s.claim, "/")
	return namespace
}

// runSequence runs steps in a new cluster. It returns the first violation and the steps up to that.
func runSequence(t *testing.T, steps []step) (found violation, taken []step) {
	t.Run("run", func(t *testing.T) {
		s := newSiteWith(t, layoutFor(steps))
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
			if *shrinks {
				found, steps = shrink(t, found, steps)
			}
			t.Errorf("the sequence:\n%s%s", numbered(steps), found.details)
		})
	}
}

func numbered(steps []step) string {
	var text strings.Builder
	for i, s := range steps {
		fmt.Fprintf(&text, "%2d. %s\n", i+1, s)
	}
	return text.String()
}
