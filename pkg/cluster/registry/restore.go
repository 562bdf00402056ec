package registry

import (
	"slices"
)

// KeepRevoked returns the record of a machine for the restore of a snapshot, and whether it differs from the saved
// one. Saved is zero if the snapshot lacks the machine, and last is its newest record. Restoring is set for the machine
// that restores, which stays a member and registers its own key.
func KeepRevoked(saved, last Machine, restoring bool) (_ Machine, changed bool) {
	m := saved
	switch {
	case last.Joined.Before(saved.Joined): // it is about an earlier machine
		return m, false
	case last.State == Evicted && restoring:
		m.Keys = nil
		return m, len(saved.Keys) > 0
	case last.State == Evicted:
		// Servers accept a certificate whose name has no record, so a machine that the snapshot lacks gets one.
		m = last
		if saved.Name != "" {
			m.Joined = saved.Joined
		}
		return m, saved.State != Evicted || !slices.Equal(saved.Keys, last.Keys)
	case saved.Name == "", saved.State == Evicted, slices.Equal(saved.Keys, last.Keys):
		return m, false
	}
	m.Keys = last.Keys
	if !restoring {
		m.Role, m.API = last.Role, last.API
	}
	return m, true
}
