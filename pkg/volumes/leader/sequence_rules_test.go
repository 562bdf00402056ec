package leader

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// effect is what a step is allowed to do, and has to do.
type effect struct {
	isCommand bool
	// mayDelete reports whether the step deletes a copy on purpose. It may be nil.
	mayDelete func(foundCopy) bool
	// recovers reports whether the step gives a claim its data back. It may be nil.
	recovers    func(claim string) bool
	takesNewest bool
	// expires is set if only time passes, and nobody has asked for a deletion.
	expires bool
	// prunes is set if backups expire, and isBounded if all copies have had their time to expire.
	prunes, isBounded bool
	isOrdinary        bool // no accident has happened
}

// violation is a broken rule. It is zero if all hold.
type violation struct{ rule, details string }

// check returns the first rule that a step has broken, and advances the clock.
func (s *site) check(before []foundCopy, e effect) violation {
	s.now += 2
	after := s.findCopies()
	s.state.Lock()
	said := strings.Join(s.said, "\n")
	purges := strings.Join(s.purges, "\n")
	s.state.Unlock()
	found := s.checkKept(before, after, e, purges)
	if found.rule == "" {
		found = s.checkMountPoint()
	}
	if found.rule == "" {
		found = s.checkFates(after)
	}
	if found.rule == "" && e.expires {
		found = s.checkExpiry(before, after)
	}
	if found.rule == "" && e.prunes {
		found = s.checkPruned(before, after)
	}
	if found.rule == "" && e.isBounded {
		found = s.checkBounded(after, e.isOrdinary)
	}
	s.noteGivenUp(before, after, e)
	if found.rule == "" {
		found = s.checkForgotten(after)
	}
	for i, c := range before { // a step that first deletes a claim finds its data in the trash
		if j := slices.IndexFunc(after, func(a foundCopy) bool { return a.inode == c.inode && a.reason == volumedir.ClaimDeleted }); c.inUse && j >= 0 {
			before[i] = after[j]
		}
	}
	for _, c := range after {
		if !c.inUse {
			s.dateIfChosen(c, before, e)
			continue
		}
		if found.rule == "" {
			found = s.checkOwner(c)
		}
		isNew := c.inode != s.lastSeen[c.claim].inode
		promotion := s.failoverOf(c.claim)
		switch {
		case found.rule != "":
		case isNew && promotion != nil:
			s.givenUp[promotion.Source] = true
			found = s.checkPromoted(before, c, *promotion)
		case e.isCommand:
			found = s.checkAge(before, c, e, said)
		}
		if isNew && e.recovers != nil {
			delete(s.undone, c.claim) // the owner has chosen
		}
		s.lastSeen[c.claim] = c
		s.lastHad[contentOf(c.subvolume, c.files)] = s.now
		s.lastUsed[c.inode] = s.now + 1
		s.lastNode[c.claim] = c.node
	}
	return found
}

// dateIfChosen dates a directory that the owner has just given to its claim, on a node that has died before
// any pod could use it.
func (s *site) dateIfChosen(c foundCopy, before []foundCopy, e effect) {
	isChosen := c.bound && e.recovers != nil && e.recovers(c.claim)
	existed := slices.ContainsFunc(before, func(old foundCopy) bool { return old.inode == c.inode })
	if isChosen && !existed {
		s.lastUsed[c.inode] = s.now
	}
}

// checkKept requires a reason for each copy that has ended with the last instance of a record.
func (s *site) checkKept(before, after []foundCopy, e effect, purges string) violation {
	left := sets.New[string]()
	for _, c := range after {
		left = left.Union(c.files)
	}
	for _, c := range before {
		onPurpose := e.mayDelete != nil && e.mayDelete(c)
		switch {
		case left.IsSuperset(c.files), onPurpose:
		case !c.isExpendable() || !strings.Contains(purges, c.claim):
			return violation{"a record is in no copy", "it was in " + c.String()}
		case e.isCommand:
			return violation{"a command has deleted an entry of the trash", "it was " + c.String()}
		}
	}
	return violation{}
}

func (s *site) checkOwner(c foundCopy) violation {
	for name := range c.files {
		if owner := s.owners[name]; owner != "" && owner != c.claim {
			return violation{"a claim has the records of another", fmt.Sprintf("%s has %s of %s", c.claim, name, owner)}
		}
	}
	return violation{}
}

// checkAge compares the data that a command has left to a claim with the copies that it could have taken.
func (s *site) checkAge(before []foundCopy, taken foundCopy, e effect, said string) violation {
	source := -1
	for _, c := range before {
		if c.claim == taken.claim && c.files.Equal(taken.files) {
			source = max(source, c.time)
		}
	}
	if source < 0 {
		return violation{"a claim has files that no copy had", taken.String()}
	}
	var newer []foundCopy
	for _, c := range before {
		if c.claim == taken.claim && c.time > source && s.mustConsider(c, before) {
			newer = append(newer, c)
		}
	}
	for _, c := range newer {
		if taken.files.IsSuperset(c.files) {
			continue
		}
		details := fmt.Sprintf("%s has %v, instead of %s", taken.claim, sets.List(taken.files), c)
		named := slices.ContainsFunc(before, func(other foundCopy) bool {
			return other.claim == c.claim && other.time >= c.time && s.isNamed(other, said)
		})
		if !named {
			return violation{"a command has taken older data, and has not said so", details}
		}
		datesMayMislead := s.clockWasWrong && !c.files.IsSuperset(taken.files) // between diverged copies, dates propose one
		mustBeNewest := e.takesNewest && !datesMayMislead
		if mustBeNewest && s.couldBeTaken(c, taken, said) && !isCopyOfReplaced(c, before) && !isLeftToOwner(c.claim, said) {
			return violation{"a command has not taken the newest copy", details}
		}
	}
	return violation{}
}

// wasSilent reports whether the node of a copy was down at some time in the current step.
func (s *site) wasSilent(c foundCopy) bool {
	return c.wasDown || !s.isUp(c.node) || slices.ContainsFunc(s.currentDeaths(), func(d nodeDeath) bool { return d.node == c.node && !d.endsQuorum })
}

// mustConsider reports whether a choice has to reckon with a copy. One on a silent node counts unless
// that node was given up, or nothing within reach says that it has had the volume.
func (s *site) mustConsider(c foundCopy, all []foundCopy) bool {
	if !s.wasSilent(c) {
		return true
	}
	if s.givenUp[c.node] {
		return false
	}
	return c.reason == liveStandby || slices.ContainsFunc(all, func(other foundCopy) bool {
		return other.claim == c.claim && other.names == c.node && !s.wasSilent(other)
	})
}

func (s *site) isNamed(c foundCopy, said string) bool {
	if s.wasSilent(c) && strings.Contains(said, "node "+c.node) {
		return true
	}
	replaced := c.inUse && strings.Contains(said, "current data")
	return replaced || strings.Contains(said, c.name)
}

// couldBeTaken reports whether a copy is of the same installation as the taken one, and needs no
// decision of a person.
func (s *site) couldBeTaken(c, taken foundCopy, said string) bool {
	sameInstallation := slices.ContainsFunc(sets.List(c.files), func(name string) bool {
		return strings.HasPrefix(name, ballastPrefix) && taken.files.Has(name)
	})
	// Only the PersistentVolume says which volume a directory with another name has continued.
	isDirectory := c.reason == "" && c.repository == ""
	renamed := isDirectory && filepath.Base(c.name) != filepath.Base(taken.name)
	unconfirmed := strings.Contains(said, "node "+c.node+" is not known")
	isOnMissingDisk := c.wasDown && s.isUp(c.node) && strings.Contains(said, "out of reach")
	return sameInstallation && c.reason != volumedir.DataReplaced && !renamed && !unconfirmed && !isOnMissingDisk
}
