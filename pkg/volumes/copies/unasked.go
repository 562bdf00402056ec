package copies

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Unasked is a node that can have a copy of a claim, and has not listed its copies.
type Unasked struct {
	Node  string
	Cause error
	// HadVolume is set if a record names the node. Otherwise, kelp does not know where the volume was.
	HadVolume bool
	// Lost is set if the node is evicted, out of service, or fenced from the claim.
	Lost bool
}

// Error implements error.
func (u Unasked) Error() string {
	return fmt.Sprintf("node %s can have a copy: %s", u.Node, job.Reason(u.Cause.Error()))
}

// describeSilence completes a sentence about a node that has not listed its copies. A node with a dead disk responds.
func describeSilence(cause error) string {
	if job.IsFailure(cause) {
		return "cannot read its volumes"
	}
	return "does not respond"
}

// Unasked returns the silent nodes that can have more copies of a claim than those in the list.
func (f Facts) Unasked(claim string, list []Copy) (silent []Unasked) {
	homes := f.homesOf(claim, list)
	for _, name := range slices.Sorted(maps.Keys(f.Nodes)) {
		mayHaveCopy := homes.any || len(homes.nodes) == 0 || homes.nodes[name]
		if err := f.Nodes[name].Err; err != nil && mayHaveCopy {
			lost := f.Lost[name] || slices.Contains(f.Fenced[claim], name)
			silent = append(silent, Unasked{Node: name, Cause: err, HadVolume: homes.nodes[name], Lost: lost})
		}
	}
	return silent
}

// ErrAwaitsNode reports a choice that depends on the answer of a node. It never comes with ErrNoCopy.
var ErrAwaitsNode = errors.New("can have the newest data")

// Choose chooses among the copies of a claim, and takes the silent nodes into account. It returns
// ErrAwaitsNode if the answer of a node that has had the volume could change the result. The choice is then
// what the other copies allow, and must not be acted on. Its field Unasked is set also with an error.
func (f Facts) Choose(claim string, all []Copy, r Rule) (Choice, error) {
	choice, err := Choose(all, r)
	choice.Unasked = slices.DeleteFunc(f.Unasked(claim, all), func(u Unasked) bool { return u.Node == r.Without })
	for _, node := range slices.Sorted(maps.Keys(f.homesOf(claim, all).nodes)) {
		for _, dir := range f.Nodes[node].AwayDirs {
			choice.Away = append(choice.Away, dir+" on node "+node)
		}
	}
	for _, u := range choice.Unasked {
		if u.HadVolume && !u.Lost && r.dependsOnNodes(all, choice.Taken) {
			return choice, fmt.Errorf("node %s %w, and %s: bring it back, or if it is lost, run kelp node lost %[1]s",
				u.Node, ErrAwaitsNode, describeSilence(u.Cause))
		}
	}
	if err == nil && r.Entry == "" && f.mayHaveMovedAway(choice.Taken) {
		return choice, fmt.Errorf("%s %w, and is out of reach: mount its disk, or if that is lost, take the data from before the move: kelp volume undelete %s --id %s",
			strings.Join(choice.Away, ", "), ErrAwaitsNode, claim, choice.Taken.Entry.ID)
	}
	if err == nil {
		return choice, checkServerResponds(choice.Taken, all)
	}
	for _, u := range choice.Unasked {
		err = errors.Join(err, u)
	}
	for _, dir := range choice.Away {
		err = errors.Join(err, fmt.Errorf("%s can have a copy, and is out of reach", dir))
	}
	return choice, err
}

// mayHaveMovedAway reports whether a copy is the source of a move to a node that misses a disk, which can have later data.
func (f Facts) mayHaveMovedAway(c Copy) bool {
	return c.Entry.Reason == volumedir.VolumeMoved && len(f.Nodes[c.Entry.MovedTo].AwayDirs) > 0
}

// dependsOnNodes reports whether the rule could take another copy if a further node listed its own. Taken is
// zero if the rule has found none.
func (r Rule) dependsOnNodes(all []Copy, taken Copy) bool {
	switch {
	case taken.State == InUse:
		return false
	case r.Prefer == PreferNewest:
		return true
	case r.Wants == Trash:
		return r.Entry == "" || taken.Kind == ""
	case r.Wants == Backup && !r.OrNewest:
		return false
	case r.Prefer == PreferBackup:
		return taken.Kind != Backup
	case r.Wants == Backup:
		wanted, err := r.wantedBackup(r.visible(all))
		return err != nil || wanted.State != Usable
	}
	return true
}
