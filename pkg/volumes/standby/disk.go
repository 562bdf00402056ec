package standby

import (
	"errors"
	"time"
)

// ErrDiskDead is the error of a Machine that has reported the death of its volume disk. It counts as one that
// does not respond, because it can neither show nor take data.
var ErrDiskDead = errors.New("its volume disk is dead")

// hasDeadDisk reports whether the machine runs, but its volume disk has died.
func (m Machine) hasDeadDisk() bool { return errors.Is(m.Err, ErrDiskDead) }

// writes reports whether the machine responds, and can change its volumes and copies.
func (m Machine) writes() bool { return m.Responds() && !m.ReadOnly }

// fault continues a sentence that starts with the name of a machine for which writes is false.
func (m Machine) fault() string {
	switch {
	case m.hasDeadDisk():
		return "has a dead volume disk"
	case m.Responds():
		return "has a read-only volume disk"
	}
	return "does not respond"
}

// lastWrite returns the latest time at which the pods of a pair can have written.
func (v View) lastWrite(p Pair) time.Time {
	received, _ := v.ReplicaOf(p)
	switch node := v.Machines[p.Primary]; {
	case node.hasDeadDisk():
		return node.DiskDied
	case v.Died.IsZero():
		return later(v.Now, received.Heard)
	}
	return later(v.Died, received.Heard)
}

// decideDeadDisk returns the action for a live pair whose primary has a dead disk. That node stops no pod by
// itself: it keeps its lease until the standby is promoted, and so until CheckFailover has said yes.
func (v View) decideDeadDisk(r Record) Action {
	_, knowsPair := v.sourceOf(r.Pair)
	switch {
	case r.ID == v.Serving().ID && !v.Rescuing && v.CheckFailover() == nil:
		return TakeOver
	case knowsPair:
		return v.decideAssignment(r)
	}
	return Wait
}
