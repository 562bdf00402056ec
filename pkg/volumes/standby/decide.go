package standby

import (
	"errors"
	"fmt"
	"time"
)

// ReplaceAfter is how long a standby may be unwell before another server takes its place.
const ReplaceAfter = 10 * time.Minute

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
)

// Decide returns the next action for a pair of the claim. Unwell is for how long IsUnwell has been true.
func (v View) Decide(r Record, unwell time.Duration) Action {
	switch {
	case r.State.Live() && v.mustFree(r):
		return SetFree
	case v.Busy:
		return Wait
	case r.State.Live():
		return v.decideLive(r, unwell)
	case r.State == Promoted:
		return v.decidePromoted(r)
	case v.Machines[r.Standby].Responds():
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
	node := v.Machines[r.Primary]
	if node.Responds() {
		_, knowsPair := v.sourceOf(r.Pair)
		return !knowsPair
	}
	return node.Alive && v.Now.Sub(v.current(r.Pair)) > MaxLag // its pods run without kelp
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
	if server.Lost || unwell >= ReplaceAfter {
		if _, err := v.Place(r.Standby); err == nil {
			return End
		}
	}
	sent, assigned := v.sourceOf(r.Pair)
	wasFreed := sent.Armed && r.State == Free
	if !assigned || wasFreed || sent.Auto != v.Assignment(r.Pair).Auto {
		return Assign
	}
	return Wait
}

func (v View) decidePromoted(r Record) Action {
	former := v.Machines[r.Primary]
	_, copyIsLeft := v.ReplicaOf(r.Pair)
	switch {
	case v.holds(r.Pair) && former.Responds():
		return End // the promotion has failed, and the primary has all writes
	case v.holds(r.Pair) && v.Machines[r.Standby].Responds():
		return Promote
	case v.holds(r.Pair):
		return Wait
	case copyIsLeft:
		return KeepCopy // a person has chosen other data
	case former.Responds():
		return SetAside
	case former.Left:
		return Forget
	}
	return Wait
}

// IsUnwell reports whether another standby would serve a pair better.
func (v View) IsUnwell(p Pair) bool {
	sent, _ := v.sourceOf(p)
	return !v.Machines[p.Standby].Responds() || v.Unfit[p.Standby] || sent.OfStandby
}

// ErrNotNow is wrapped by the errors of CheckPromotion that may end within seconds.
var ErrNotNow = errors.New("kelp tries again")

// CheckPromotion returns why the copy of a dead node needs a person. Heartbeat is the last one of that node.
func (v View) CheckPromotion(r Record, heartbeat time.Time) error {
	received, exists := v.ReplicaOf(r.Pair)
	// The standby has restarted since. Had the primary gone on without it, the record would be free.
	wasIdleToTheEnd := received.Idle && received.Heard.IsZero()
	lag := later(heartbeat, received.Heard).Sub(received.Current)
	switch {
	case v.Mode != Auto || !v.holds(r.Pair):
		return errors.New("the claim does not ask for it")
	case r.State != Armed || r.Epoch != v.Epoch:
		return errors.New("the node was shut down, or its pods would not stop by themselves")
	case v.Busy:
		return fmt.Errorf("the volume is being restored or moved; %w", ErrNotNow)
	case !v.Machines[r.Standby].Responds():
		return fmt.Errorf("server %s does not respond; %w", r.Standby, ErrNotNow)
	case !exists || received.Current.IsZero():
		return fmt.Errorf("server %s has no copy", r.Standby)
	case v.Replaced.After(r.Created) && v.Replaced.After(received.Current):
		return errors.New("the copy is older than the last restore of the volume")
	case lag > MaxLag && !wasIdleToTheEnd:
		return fmt.Errorf("the copy was more than %s behind", MaxLag)
	}
	return v.checkAuto(r.Pair)
}
