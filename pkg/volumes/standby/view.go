package standby

import (
	"maps"
	"slices"
	"time"
)

// Machine is what the leader has just found out about a machine.
type Machine struct {
	Name   string
	Server bool
	// Left is set if it no longer belongs to the cluster, and Lost if a person has declared it lost.
	Left bool
	Lost bool
	// Alive is set if its kernel answers. Its pods can run without kelp.
	Alive bool
	// Survey is empty unless Err is nil.
	Survey
	Err error
}

// Responds reports whether the machine has sent its survey.
func (m Machine) Responds() bool { return m.Err == nil && !m.Now.IsZero() }

// View is a claim, and all that decides about its standby.
type View struct {
	Now   time.Time
	Epoch string
	Claim string
	Mode  Mode
	// Node and Directory are those of its volume. They are empty if it has no local one.
	Node      string
	Directory string
	// Bytes is the size of the volume, or 0 if it is not known.
	Bytes int64
	// Busy is set during a restore, move or other transfer of the claim.
	Busy bool
	// Replaced is when the last transfer has stopped the pods.
	Replaced time.Time
	// Unconverted is why a conversion has failed that must not be repeated yet, or "".
	Unconverted string

	// SharedPod is a pod that has another claim on the same node, or "".
	SharedPod string
	// Unfit has the servers on which a pod of the claim cannot run, or any pod.
	Unfit map[string]bool
	// Machines has all servers, the node of the volume and the machines of its pairs.
	Machines map[string]Machine
	// FailoverDisabled is the setting failover.disable.
	FailoverDisabled bool
}

// holds reports whether the claim's volume is that of a pair.
func (v View) holds(p Pair) bool { return v.Node == p.Primary && v.Directory == p.Directory }

func (v View) sourceOf(p Pair) (Source, bool) {
	found, exists := v.Machines[p.Primary].Sources[p.ID]
	return found, exists
}

// ReplicaOf returns what the standby of a pair has reported about it.
func (v View) ReplicaOf(p Pair) (Replica, bool) {
	found, exists := v.Machines[p.Standby].Replicas[p.ID]
	return found, exists
}

// servers returns the servers, sorted by name.
func (v View) servers() (list []Machine) {
	for _, name := range slices.Sorted(maps.Keys(v.Machines)) {
		m := v.Machines[name]
		if m.Server && !m.Left {
			list = append(list, m)
		}
	}
	return list
}

// Assignment returns what the primary of a pair must be told.
func (v View) Assignment(p Pair) Assignment {
	return Assignment{Pair: p, Auto: v.Mode == Auto && v.checkAuto(p) == nil}
}

// current returns when the copy of a pair last had all writes, or zero.
func (v View) current(p Pair) time.Time {
	sent, _ := v.sourceOf(p)
	received, _ := v.ReplicaOf(p)
	return later(sent.Current, received.Current)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// MayBeLastCopy reports whether the claim still leads to the volume of a pair, but its node has not shown
// that volume.
func (v View) MayBeLastCopy(p Pair) bool {
	_, present := v.Machines[p.Primary].Volumes[p.Directory]
	return v.holds(p) && !present
}
