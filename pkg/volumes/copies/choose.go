package copies

import (
	"errors"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Choice is the result of Choose.
type Choice struct {
	Taken Copy
	// Newer is the copy that PreferNewest would take instead, or nil.
	Newer *Copy
	// PassedOver are the copies that can have writes which Taken lacks, the newest first.
	PassedOver []Copy
	// Released is the history of the copies that a person lets go by asking for Taken.
	Released descent.Stamp
	// Unasked are the nodes that can have more copies, and have not responded. [Facts.Choose] sets it.
	Unasked []Unasked
	// Away names the directories that can have more copies, and whose disks are missing. [Facts.Choose] sets it.
	Away []string
	// Doubted are the backups that the rule passes over only because an earlier check has found damage.
	Doubted []Copy
	// ForCopy is set if another claim gets the data. The notes then offer no command that changes the original.
	ForCopy bool
}

// ErrNoCopy reports a volume of which a recovery can take nothing.
var ErrNoCopy = errors.New("it has no backup, and no copy in the trash")

// noCopy is ErrNoCopy with another text.
type noCopy struct{ error }

// Is matches ErrNoCopy.
func (noCopy) Is(target error) bool { return target == ErrNoCopy }

// Choose returns which of the copies of a claim a recovery takes. They are the result of List. It
// knows nothing of silent nodes, so a caller that acts on the choice must use [Facts.Choose].
func Choose(all []Copy, r Rule) (Choice, error) {
	choice, err := r.choose(all)
	if err == nil {
		choice.Doubted = r.doubted(all, choice.Taken)
	}
	return choice, err
}

func (r Rule) choose(all []Copy) (Choice, error) {
	all = r.withoutRedundant(r.visible(all))
	wanted, err := r.wanted(all)
	volume := r.Of
	if volume.Origin == "" {
		volume.Origin = wanted.Origin
	}
	own := all
	if volume.Origin != "" {
		own = filter(all, func(c Copy) bool { return c.IsOf(volume) })
	}
	taken, err := r.take(own, wanted, err)
	if err != nil {
		return Choice{}, withRemaining(err, all)
	}
	if volume.Origin == "" {
		volume.Origin = taken.Origin
	}
	choice := Choice{Taken: taken, PassedOver: r.passedOver(all, volume, taken)}
	choice.Released = r.released(choice, all)
	newest, found := first(own, r.mayTake)
	if found && newest.State != InUse && newest.rank > taken.rank {
		choice.Newer = &newest
	}
	return choice, nil
}

// released returns the history of the newer copies that a rule passes over on purpose. Diverged copies need a
// decision of their own, and so do the descendants of a diverged backup.
func (r Rule) released(choice Choice, all []Copy) (stamp descent.Stamp) {
	namesKind := r.Wants != "" || r.Prefer == PreferBackup
	if !namesKind || r.Prefer == PreferNewest {
		return nil
	}
	for _, c := range choice.PassedOver {
		isKnown := c.State == Usable || c.State == Damaged || c.State == NotConsistent
		isDivergedAncestor := func(b Copy) bool { return b.Backup.Diverged && c.Stamp().Contains(b.Stamp().Last()) }
		hasDiverged := c.hasDiverged() || c.Backup.Diverged || slices.ContainsFunc(all, isDivergedAncestor)
		if isKnown && !hasDiverged && c.rank > choice.Taken.rank && c.IsOf(choice.Taken.Identity) {
			stamp = stamp.Merge(c.Stamp())
		}
	}
	return stamp
}

// visible returns the ranked copies as they are without the lost node.
func (r Rule) visible(all []Copy) []Copy {
	all = MarkAway(all)
	for i, c := range all {
		all[i].rank = len(all) - i
		if r.Without != "" && c.Node == r.Without && c.State != Gone {
			all[i].State = Unreachable
		}
	}
	return all
}

// wanted returns the copy that the command names, or takes by default.
func (r Rule) wanted(all []Copy) (Copy, error) {
	switch {
	case r.Wants == Trash:
		return r.wantedEntry(all)
	case r.Wants == Backup, r.Prefer == PreferBackup:
		return r.wantedBackup(all)
	}
	return Copy{}, ErrNoCopy
}

// take decides between the wanted copy, or why there is none, and the other copies of its volume.
func (r Rule) take(own []Copy, wanted Copy, missing error) (Copy, error) {
	wantsNewest := r.Wants == "" && r.Prefer != PreferBackup
	takesAny := r.OrNewest || wantsNewest
	if missing != nil && !takesAny && !r.mayIgnore(missing) {
		return Copy{}, missing
	}
	newest, found := first(own, r.mayTake)
	avoidsDamage := wanted.State == Damaged && takesAny
	lacksWanted := missing != nil || avoidsDamage
	if lacksWanted && r.Prefer == PreferBackup {
		if backup, found := first(own, isIn(Backup, Usable)); found {
			return r.unlessKept(own, backup), nil
		}
	}
	prefersNewer := r.Prefer == PreferNewest && (wanted.State == Damaged || newest.rank > wanted.rank)
	switch {
	case found && (lacksWanted || prefersNewer):
		return r.unlessKept(own, newest), nil
	case missing == nil:
		return r.unlessKept(own, wanted), nil
	}
	if damaged, found := first(own, isIn(Backup, Damaged)); found {
		return r.unlessKept(own, damaged), nil
	}
	if backup, found := first(own, isIn(Backup, NotConsistent)); found {
		return Copy{}, NotConsistentError{Backup: backup, IsOnly: true}
	}
	if _, err := r.wantedBackup(own); takesAny && errors.Is(err, errUnreachableBackup) {
		return Copy{}, noCopy{err}
	}
	return Copy{}, ErrNoCopy
}

// mayIgnore reports whether PreferNewest goes on after an error. A wrong name remains an error.
func (r Rule) mayIgnore(missing error) bool {
	nothingNamed := r.Snapshot == "" && r.Entry == ""
	noneExists := errors.Is(missing, errNoBackup) || errors.Is(missing, errNoEntry) || errors.Is(missing, errUnreachableBackup)
	noneIsUsable := noneExists || errors.As(missing, new(NotConsistentError))
	return r.Prefer == PreferNewest && nothingNamed && noneIsUsable
}

// mayTake reports whether a copy needs no decision of a person.
func (r Rule) mayTake(c Copy) bool {
	fits := c.Kind != Directory || r.Into == "" || c.Volume == r.Into
	usable := c.State == Usable && fits
	return usable || c.State == InUse
}

// unlessKept returns the directory that stays in place of a backup, or else the copy.
func (r Rule) unlessKept(own []Copy, c Copy) Copy {
	kept, found := first(own, func(d Copy) bool { return d.Kind == Directory && d.Node == r.KeepsOn && r.mayTake(d) })
	if found && c.Kind == Backup && r.Prefer != PreferNewest {
		return kept
	}
	return c
}

// passedOver returns the copies that a user must hear of. The newest backup of a volume stands for its
// other backups in the same state.
func (r Rule) passedOver(all []Copy, volume Identity, taken Copy) (list []Copy) {
	type group struct {
		origin string
		state  State
	}
	listed := map[group]bool{}
	isInUse := hasDirectory(all, volume)
	for _, c := range all {
		g := group{c.Origin, c.State}
		isRepresented := c.Kind == Backup && listed[g]
		if c.same(taken) || c.State == Gone || isRepresented {
			continue
		}
		takesLastEntry := r.Wants == Trash && r.Entry == ""
		// After a reinstall, the last deletion of a name can be that of an empty volume.
		isEarlierClaim := takesLastEntry && !c.IsOf(volume) && c.Entry.Reason == volumedir.ClaimDeleted
		// After several restores, the last entry is an old backup, and an earlier entry has the original data.
		isEarlierReplacement := takesLastEntry && taken.State == Replaced && c.State == Replaced
		// The directory in use has the writes of all copies, except for those of a claim that was deleted before.
		isLeftOver := c.Entry.Reason == volumedir.ClaimDeleted || !isInUse
		mayHaveMore := isLeftOver && c.mayHaveMoreThan(taken)
		mayBeNewer := c.rank > taken.rank || c.IsUndatedAgainst(taken) || mayHaveMore
		if mayBeNewer || c.hasDiverged() || isEarlierClaim || isEarlierReplacement {
			list = append(list, c)
		}
		if c.Kind == Backup {
			listed[g] = true
		}
	}
	return list
}

// hasDirectory reports whether the directory in use is of a volume. After a reinstall, it is of another one.
func hasDirectory(all []Copy, volume Identity) bool {
	current, found := Current(all)
	return found && current.IsOf(volume)
}

func isIn(kind Kind, state State) func(Copy) bool {
	return func(c Copy) bool { return c.Kind == kind && c.State == state }
}

func first(list []Copy, matches func(Copy) bool) (Copy, bool) {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i], true
	}
	return Copy{}, false
}

func filter(list []Copy, matches func(Copy) bool) []Copy {
	return slices.DeleteFunc(slices.Clone(list), func(c Copy) bool { return !matches(c) })
}
