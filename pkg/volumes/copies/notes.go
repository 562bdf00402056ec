package copies

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxNotes keeps a message short. kelp volume list shows all copies.
const maxNotes = 8

// Notes returns a sentence for each copy that the choice passes over, with the command that gets it, and
// for each node that was not asked.
func (c Choice) Notes() []string {
	notes := c.notesOfCopies()
	for _, u := range c.Unasked[:min(len(c.Unasked), maxNotes)] {
		isNamed := slices.ContainsFunc(c.PassedOver, func(other Copy) bool { return other.Kind == Directory && other.Node == u.Node })
		if !isNamed {
			notes = append(notes, "a node that was not asked can have newer data: "+u.Error())
		}
	}
	if len(c.Away) > 0 && c.Taken.State != InUse && !c.ForCopy {
		notes = append(notes, "a directory that is out of reach can have newer data: "+strings.Join(c.Away[:min(len(c.Away), maxNotes)], ", "))
	}
	return notes
}

func (c Choice) notesOfCopies() (notes []string) {
	for i, other := range c.PassedOver {
		if i == maxNotes {
			return append(notes, fmt.Sprintf("passed over %d more copies: kelp volume list %s", len(c.PassedOver)-i, other.Claim))
		}
		notes = append(notes, c.noteOf(other))
	}
	return notes
}

func (c Choice) noteOf(other Copy) string {
	var text string
	switch {
	case other.State == InUse:
		return fmt.Sprintf("replaced %s: to get it back from the trash, run kelp volume undelete %s", other, other.Claim)
	case other.Kind == Directory && other.State == Unreachable:
		return fmt.Sprintf("%s can have newer data, but the node %s", other, describeSilence(other.silence))
	case !other.IsOf(c.Taken.Identity):
		text = "passed over another volume that the claim has had: "
	case other.IsUndatedAgainst(c.Taken):
		text = "a clock was wrong, so this copy may be newer: "
	case other.rank < c.Taken.rank:
		text = "passed over data that may contain other writes: "
	case other.Kind == Trash:
		text = "the trash has newer data: "
	default:
		text = "passed over newer data: "
	}
	if c.ForCopy && other.Command() != "" {
		return text + other.Offer() + " --to NEW-CLAIM"
	}
	return text + other.Offer()
}

// Offer describes the copy, why no recovery takes it, and how to get it.
func (c Copy) Offer() string {
	text := c.String()
	if caveat := c.Caveat(); caveat != "" {
		text += " (" + caveat + ")"
	}
	if command := c.Command(); command != "" {
		text += "; to get it: " + command
	} else if c.Kind == Directory && c.hasDiverged() {
		text += "; to get it, " + ImportAdvice(c.Claim)
	}
	return text
}

// ImportAdvice says how a claim gets the data of a directory that no PersistentVolume leads to.
func ImportAdvice(claim string) string {
	return "create the claim if it is missing, copy the directory to a server, and run there: kelp volume import " + claim + " DIRECTORY --replace"
}

// withRemaining adds the copies that a person could still choose to the error of a choice.
func withRemaining(err error, all []Copy) error {
	if errors.As(err, new(ambiguous)) {
		return err
	}
	var offers []string
	seen := map[Kind]bool{}
	offersBackup := errors.As(err, new(NotConsistentError))
	for _, c := range all {
		exists := c.State != Gone && c.State != Unreachable && c.State != InUse
		isOffered := offersBackup && c.State == NotConsistent
		if exists && !isOffered && !seen[c.Kind] {
			seen[c.Kind] = true
			offers = append(offers, c.Offer())
		}
	}
	if len(offers) == 0 {
		return err
	}
	return fmt.Errorf("%w; the claim has %s", err, strings.Join(offers, "; and "))
}
