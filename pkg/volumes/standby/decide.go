package standby

import "time"

// Action is what the leader does next for a pair.
type Action int

// The actions.
const (
	Wait     Action = iota
	Assign          // tell the primary
	SetFree         // free the record
	End             // end the record
	Retire          // move the copy to the trash, and delete the record
	Forget          // delete the record
	Promote         // submit the undelete of the copy
	KeepCopy        // move the copy to the trash, until a person deletes it
	SetAside        // move the data of the former primary to its trash, and end the record
	Replace         // begin a second pair, with the server that Replacement returns
	TakeOver        // promote the record, because the disk of the primary is dead, or it is not back from a reboot
)

// Decide returns the next action for a pair of the claim. Unwell is for how long IsUnwell has been true.
func (v View) Decide(r Record, unwell time.Duration) Action {
	switch {
	case r.State.Live() && v.mustFree(r):
		return SetFree
	case r.State.Live() && v.Mode != "" && v.holds(r.Pair) && v.Machines[r.Primary].hasDeadDisk():
		return v.decideDeadDisk(r)
	case v.staysAway(r) && r.ID == v.Serving().ID && !v.Rescuing && v.CheckFailover() == nil:
		return TakeOver
	case v.Busy:
		return v.decideBusy(r)
	case r.State.Live():
		return v.decideLive(r, unwell)
	case r.State == Promoted:
		return v.decidePromoted(r)
	case v.Machines[r.Standby].writes():
		return Retire
	case v.Machines[r.Standby].Left:
		return Forget
	}
	return Wait
}

// mustFree reports whether the pods of the primary may not stop by themselves, although the record says so.
func (v View) mustFree(r Record) bool {
	if r.Epoch != v.Epoch {
		return true
	}
	if r.State != Armed {
		return false
	}
	if r.IsParked() {
		return v.showsVolume(r.Pair) && v.hasForgottenParking(r)
	}
	node := v.Machines[r.Primary]
	if node.Responds() || node.hasDeadDisk() {
		_, knowsPair := v.sourceOf(r.Pair)
		return !knowsPair
	}
	// One look proves nothing: a node that has just died still counts as alive, and its death can make the
	// standby miss a survey, so that the copy seems to be old.
	runsWithoutKelp := node.Unattended >= MaxLag/2
	return runsWithoutKelp && v.Now.Sub(v.current(r.Pair)) > MaxLag
}

// decideBusy keeps the failover working during a transfer. All else waits for the end of that.
func (v View) decideBusy(r Record) Action {
	if !v.holds(r.Pair) || v.Swapped || v.Rescuing {
		return Wait
	}
	switch {
	case r.State.Live() && v.Machines[r.Primary].Volumes[r.Directory] == r.Subvolume:
		return v.decideAssignment(r)
	case r.State == Promoted && v.decidePromoted(r) == Promote:
		return Promote
	}
	return Wait
}

func (v View) decideLive(r Record, unwell time.Duration) Action {
	if v.Mode == "" || !v.holds(r.Pair) {
		return End
	}
	subvolume, present := v.Machines[r.Primary].Volumes[r.Directory]
	if !present {
		return Wait // the copy may be all that is left
	}
	server := v.Machines[r.Standby]
	received, exists := v.ReplicaOf(r.Pair)
	accepts := exists && !received.Closed
	refuses := server.Responds() && !accepts
	if subvolume != r.Subvolume || server.Left || !server.Server || refuses {
		return End
	}
	if action := v.decideAssignment(r); action != Wait {
		return action
	}
	return v.decideReplacement(r, unwell)
}

func (v View) decideAssignment(r Record) Action {
	sent, assigned := v.sourceOf(r.Pair)
	wasFreed := sent.Armed && r.State == Free
	if !assigned || wasFreed || sent.Auto != v.Assignment(r.Pair).Auto {
		return Assign
	}
	return Wait
}

func (v View) decidePromoted(r Record) Action {
	former := v.Machines[r.Primary]
	_, present := former.Volumes[r.Directory]
	_, copyIsLeft := v.ReplicaOf(r.Pair)
	hasItsDisk := present || former.Unsuited == "" // otherwise that is not mounted yet
	switch {
	case v.holds(r.Pair) && former.writes() && present:
		return End // the promotion has failed, and the primary has all writes
	case r.ID == v.Serving().ID && v.Machines[r.Standby].Responds():
		return Promote
	case v.holds(r.Pair):
		return Wait
	case copyIsLeft:
		return KeepCopy // a person has chosen other data
	case former.writes() && hasItsDisk:
		return SetAside
	case former.Left:
		return Forget
	}
	return Wait
}
