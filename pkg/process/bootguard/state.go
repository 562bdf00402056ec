package bootguard

import (
	"fmt"
	"time"
)

// State is the state of upgrades of this machine.
type State struct {
	Pending *Record  `json:"trial,omitempty"` // the upgrade that is not confirmed yet
	Last    *Outcome `json:"last,omitempty"`  // the outcome of the last upgrade
	// Problem is why the state is unknown.
	Problem string `json:"problem,omitempty"`
}

// State returns the current state.
func (s Store) State() State {
	var st State
	r, pending, err := s.Pending()
	if pending {
		st.Pending = &r
	}
	o, found, lastErr := s.LastOutcome()
	if found {
		st.Last = &o
	}
	for _, err := range []error{err, lastErr} {
		if err != nil {
			st.Problem = err.Error()
		}
	}
	return st
}

// Line returns the state as one line, empty if there was never an upgrade.
func (st State) Line(now time.Time) string {
	switch {
	case st.Problem != "":
		return st.Problem
	case st.Pending != nil && st.Pending.Abandoned != "":
		return fmt.Sprintf("to %s failed, rolling back to %s: %s", st.Pending.To, st.Pending.From, st.Pending.Abandoned)
	case st.Pending != nil && st.Pending.Irreversible != "":
		return fmt.Sprintf("to %s failed, trying again: %s", st.Pending.To, st.Pending.Irreversible)
	case st.Pending != nil:
		return fmt.Sprintf("to %s is not confirmed yet after %s, start %d of %d; cancel it with kelp upgrade --rollback", st.Pending.To, now.Sub(st.Pending.Began).Round(time.Second), st.Pending.Starts, maxStarts)
	case st.Last != nil && st.Last.Succeeded:
		return fmt.Sprintf("from %s to %s, %s", st.Last.From, st.Last.To, st.Last.Ended.Local().Format(time.DateTime))
	case st.Last != nil:
		return fmt.Sprintf("to %s FAILED at %s, rolled back to %s: %s", st.Last.To, st.Last.Ended.Local().Format(time.DateTime), st.Last.From, st.Last.Reason)
	}
	return ""
}
