package leader

import (
	"math/rand/v2"

	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// generator collects random steps. Some rounds of work, an accident and a recovery find more than steps
// in any order, which mostly meet no data.
type generator struct {
	*rand.Rand
	nodes []string
	claim string // that most steps are about
	steps []step
}

// randomSequence returns the steps of a seed. With an even one, claims fail over by themselves.
func randomSequence(seed uint64) []step {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), nodes: sequenceNodes}
	if seed%7 == 5 {
		g.addSecondDisk()
		return g.steps
	}
	if seed%5 == 4 && seed%3 != 0 {
		g.addOrdinaryLife(seed%2 == 0)
		return g.steps
	}
	if seed%2 == 0 {
		g.addFailovers()
	} else {
		g.addRecoveries()
	}
	if seed%3 == 0 {
		g.addForgottenChange()
	}
	if seed%4 == 3 {
		g.steps = withStandbys(seed, g.steps)
	}
	return withHazards(seed, g.steps)
}

func oneOf[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

// add adds a step with one of some actions, and returns it for changes.
func (g *generator) add(choices ...action) *step {
	s := step{action: oneOf(g, choices...), claim: g.claim, node: oneOf(g, g.nodes...)}
	s.variant = g.IntN(len(s.action.forms))
	s.snapshot = g.IntN(3) / 2
	if g.IntN(6) == 0 {
		s.claim = oneOf(g, sequenceClaims...)
	}
	if s.action.isCommand && g.IntN(4) == 0 {
		s.fault = oneOf(g, leaderCrashes, userCancels, userRepeats)
		s.afterJobs = 1 + g.IntN(12)
	}
	g.steps = append(g.steps, s)
	return &g.steps[len(g.steps)-1]
}

// addDeath lets a node die in a step, with a chance of one in some number.
func (g *generator) addDeath(s *step, oneIn int) {
	if g.IntN(oneIn) > 0 {
		return
	}
	s.fault = oneOf(g, sourceDies, sourceDies, sourceDies, sourceIsLost, targetDies)
	s.from = oneOf(g, "", operation.StepInspect, operation.StepStage, operation.StepStop, operation.StepCopy, operation.StepSwap, operation.StepStart, operation.StepClean)
	s.afterJobs = oneOf(g, 1, 1, 2)
}

func (g *generator) addRecoveries() {
	for _, g.claim = range sequenceClaims[:2] {
		g.add(install)
	}
	for range 3 {
		g.claim = sequenceClaims[g.IntN(3)/2]
		if g.IntN(6) == 0 {
			g.addChoiceWithoutNode()
			continue
		}
		for range 1 + g.IntN(3) {
			g.add(write)
			g.addDeath(g.add(backUp, backUp, backUp, move, move, install, copyClaim, bringBack), 10)
		}
		g.add(write)
		for range 1 + g.IntN(3) {
			g.add(deleteClaim, deleteNamespace, deleteNamespace, cutOff, cutOff, fillDisk, fillDisk, damageBackup, emptyTrash, install)
		}
		for range 1 + g.IntN(3) {
			g.addDeath(g.add(restoreVolume, undelete, restoreNamespace, restoreNamespace, declareLost, declareLost, evict, restoreCluster, bringBack), 8)
		}
	}
}

// addChoiceWithoutNode adds a recovery while the node with the newest data is down.
func (g *generator) addChoiceWithoutNode() {
	g.add(backUp)
	g.add(move).node = oneOf(g, g.nodes[1:]...)
	g.add(backUp, backUp, write)
	g.add(write)
	g.add(expireAll, expireAll, deleteClaim, deleteNamespace)
	g.add(cutOff).variant = 0
	g.add(restoreCluster, restoreCluster, restoreVolume, undelete, restoreNamespace).snapshot = 1
	g.add(bringBack)
}

func (g *generator) addFailovers() {
	g.nodes = failoverNodes
	claims := sequenceClaims[:oneOf(g, 1, 1, 1, 2)]
	for _, g.claim = range claims {
		g.steps = append(g.steps, step{action: install, claim: g.claim, node: oneOf(g, "agent", "agent", "other", "third")}, step{action: askForAuto, claim: g.claim})
		g.addDeath(&g.steps[len(g.steps)-1], 8) // in the conversion
	}
	for range 3 {
		g.claim = oneOf(g, claims...)
		g.add(write)
		g.add(sendCopies, sendCopies, write)
		oneOf(g, g.addDeathInOperation, g.addDeathInOperation, g.addOlderDisk, g.addNewStandby, g.addOutage)()
		for range g.IntN(3) {
			g.add(expireAll, expireAll, write, cutOff, declareLost, restoreVolume, undelete, restoreCluster, evict)
		}
		g.add(bringBack, bringBack, bringBack, write)
	}
}

func (g *generator) addDeathInOperation() {
	if g.IntN(3) > 0 {
		g.addDeath(g.add(move, move, move, importFiles, undelete, rebind, backUp), 1)
		return
	}
	g.add(backUp)
	g.add(write)
	g.addDeath(g.add(restoreVolume, restoreVolume, restoreNamespace, restoreCluster, checkBackups), 1)
}

func (g *generator) addOlderDisk() {
	g.add(saveDisks)
	g.add(write, write, write, importFiles, replaceStandby)
	g.add(write)
	g.add(sendCopies, sendCopies, backUp)
	g.add(revertDisk)
	g.add(expireAll, write, cutOff)
}

func (g *generator) addNewStandby() {
	g.add(replaceStandby)
	g.add(cutOff, cutOff, write)
	g.add(expireAll, expireAll, declareLost)
}

// addOutage switches nodes off. Another one can die in the failover.
func (g *generator) addOutage() {
	for range 1 + g.IntN(2) {
		g.addDeath(g.add(cutOff), 3)
	}
}

// withStandbys adds steps for standby copies to a sequence. Full disks of btrfs have tests of their own.
func withStandbys(seed uint64, plain []step) (steps []step) {
	r := rand.New(rand.NewPCG(seed, 1))
	for _, next := range plain {
		if next.action.forms[0] == fillDisk.forms[0] {
			continue
		}
		steps = append(steps, next)
		switch {
		case next.action.forms[0] == write.forms[0] && r.IntN(3) > 0:
			steps = append(steps, step{action: copyToStandby, claim: next.claim})
		case r.IntN(4) == 0:
			steps = append(steps, step{action: maintainPairs, claim: next.claim, variant: r.IntN(3)})
		}
	}
	return steps
}
