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
	// Unattended is for how long it has been alive without sending a survey.
	Unattended time.Duration
	// Answered is set if its kelp runs, but could not send a survey.
	Answered bool
	// Survey is empty unless Err is nil or ErrDiskDead.
	Survey
	Err error
}

// Responds reports whether the machine has sent its survey.
func (m Machine) Responds() bool { return m.Err == nil && !m.Now.IsZero() }

// Misfit is why the pods of a claim cannot run on a server. It is zero if they can.
type Misfit struct {
	Cause string `json:"cause,omitempty"`
	// Forbidden is set if the state, labels or taints of the server keep the pods away. Then it gets no
	// copy. Otherwise a copy there is still better than none.
	Forbidden bool `json:"forbidden,omitempty"`
}

// Fits reports whether the pods can run there.
func (m Misfit) Fits() bool { return m.Cause == "" }

// Shared names a pod or workload of a claim, such as "pod db-0", and its other claim on the same node.
type Shared struct {
	User  string `json:"user"`
	Claim string `json:"claim"`
}

// View is a claim, and all that decides about its standby.
type View struct {
	Now   time.Time
	Epoch string
	Claim string
	Mode  Mode
	// Node and Directory are those of its volume. They are empty if it has no local one.
	Node      string
	Directory string
	// NodePath has the volume, unless that is in the default directory.
	NodePath string
	// Bytes is the size of the volume, or 0 if it is not known.
	Bytes int64
	// Busy is set during a restore, move or other transfer of the claim.
	Busy bool
	// Swapped is set if that transfer is past its swap, and Rescuing if it replaces a lost node's volume.
	Swapped  bool
	Rescuing bool
	// Replaced is when the last finished transfer has stopped the pods.
	Replaced time.Time
	// Unconverted is why a conversion has failed that must not be repeated yet, or "".
	Unconverted string

	// Records are those of the claim's pairs, the oldest first.
	Records []Record
	// Shared is zero unless a pod needs another claim on the same node.
	Shared Shared
	// Misfit asks the scheduler's filters about a server. If it is nil, the pods fit everywhere.
	Misfit func(server string) Misfit
	// Unaccompanied is why the pods do not fit on the standby until other claims have their leases, too. It
	// does not prevent arming, or claims that need each other would never begin.
	Unaccompanied Misfit

	// Machines has all servers, the node of the volume and the machines of its pairs.
	Machines map[string]Machine
	// FailoverDisabled is the setting failover.disable.
	FailoverDisabled bool
	// Voters are those of the embedded etcd, if the cluster has it.
	Voters []Voter
	// Undetected is why the servers would not act on the death of the node although they run, or nil.
	Undetected error
	// Died is the last heartbeat of the node if the servers have found it dead, and otherwise zero.
	Died time.Time
}

func (v View) misfit(server string) Misfit {
	if v.Misfit == nil {
		return Misfit{}
	}
	return v.Misfit(server)
}

// holds reports whether the claim's volume is that of a pair.
func (v View) holds(p Pair) bool {
	return v.Node == p.Primary && v.Directory == p.Directory && v.NodePath == ""
}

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
	return Assignment{Pair: p, Auto: p.ID == v.Serving().ID && v.checkMayArm(p) == nil}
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
