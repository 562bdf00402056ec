package standby

import (
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Pair is a volume and the place of its standby copy. It never changes.
type Pair struct {
	ID        string `json:"id"`
	Claim     string `json:"claim"` // namespace/name
	Directory string `json:"directory"`
	// Subvolume is the UUID of that directory. A restore gives it another one.
	Subvolume string `json:"subvolume"`
	Primary   string `json:"primary"`
	Standby   string `json:"standby"`
}

// Check returns an error if a name could lead outside the storage directory.
func (p Pair) Check() error {
	if !volumedir.ValidID(p.ID) || !volumedir.ValidName(p.Directory) {
		return fmt.Errorf("invalid standby copy %q of volume %q", p.ID, p.Directory)
	}
	return nil
}

// State says who may run the pods of a pair. It is "" if the pair has no record.
type State string

// The states.
const (
	Free     State = "free"     // the primary, which needs no lease
	Armed    State = "armed"    // the primary while it has a lease; the leader may promote the copy
	Promoted State = "promoted" // not the primary
	Ended    State = "ended"    // the pair has no say, and its copy goes to the trash
)

// Live reports whether the primary sends copies.
func (s State) Live() bool { return s == Free || s == Armed }

// Stamp is a state and the version of the record that has it.
type Stamp struct {
	State State `json:"state,omitempty"`
	// Version is random, so that a late request does not match again after a restore of the cluster.
	Version string `json:"version,omitempty"`
	// Parked is set from before a reboot of the primary until the next change. Its pods have ended, the
	// standby has all their writes, and none starts before that change.
	Parked time.Time `json:"parked,omitzero"`
}

// Record is a pair in the cluster state.
type Record struct {
	Pair
	Stamp
	// Epoch is the ID of the restore generation in which a leader has last changed it.
	Epoch   string    `json:"epoch,omitempty"`
	Created time.Time `json:"created"`
}

// Change asks for another state if the record still has a version. Without a state, it only reads.
type Change struct {
	To      State  `json:"to,omitempty"`
	Version string `json:"version,omitempty"`
	// Park sets Stamp.Parked of an armed record.
	Park bool `json:"park,omitempty"`
}

// Outcome is the record after a Change.
type Outcome struct {
	Stamp
	Applied bool `json:"applied,omitempty"`
}

// Apply makes a change if it is allowed. The version changes even if the state does not, which voids all
// requests that are still on their way.
func (s *Stamp) Apply(c Change) Outcome {
	var allowed bool
	switch c.To {
	case Free, Armed:
		allowed = s.State.Live()
	case Promoted:
		allowed = s.State == Armed || s.State == Promoted
	case Ended:
		allowed = s.State != ""
	}
	if !allowed || c.Version != s.Version {
		return Outcome{Stamp: *s}
	}
	*s = Stamp{State: c.To, Version: volumedir.NewID()}
	if c.Park && c.To == Armed {
		s.Parked = time.Now().UTC()
	}
	return Outcome{Stamp: *s, Applied: true}
}
