package volumedir

import "errors"

// ExpiryPath is where a node asks a server whether an entry of its trash may be deleted. It posts the
// Entry, and gets an Expiry.
const ExpiryPath = "/v1-kelp/volume-expiry"

// Expiry is the response at ExpiryPath.
type Expiry struct {
	Allowed bool `json:"allowed"`
	// Diverged is set if the reason for a refusal is ErrDiverged.
	Diverged bool `json:"diverged,omitempty"`
	// ClaimIsBack is set if that reason is ErrClaimIsBack.
	ClaimIsBack bool `json:"claimIsBack,omitempty"`
	// Recreated is set if that reason is ErrRecreated. A node of format 6 sees only the refusal.
	Recreated bool `json:"recreated,omitempty"`
}

// ErrRecreated reports the former data of a claim that was created again without it. Only a full disk deletes it.
var ErrRecreated = errors.New("the claim was created again without this data")

// ErrClaimIsBack reports data about which a restored cluster or a recovery has yet to decide.
var ErrClaimIsBack = errors.New("a restore has brought the claim back")

// ErrDiverged reports an entry whose data was also on a node that has gone back to an older disk since.
var ErrDiverged = errors.New("the copy can have writes that the volume lacks")

// KeepDiverged changes an entry, so that it stays with a warning until a person chooses or purges it.
func (t Trash) KeepDiverged(e Entry) error {
	if !exists(t.Path(e.ID)) {
		return nil
	}
	e.Reason = NodeLost
	e.Diverged = true
	return t.describe(e)
}

// IsKept reports whether only a person may delete an entry. That may have changed since it was listed. It is
// also true for an entry that has left the trash.
func (t Trash) IsKept(id string) bool { return !t.read(id).Expendable() }

// MayBeLastCopy reports whether the entry is in the trash only because another machine had its data. That
// machine can have died since, so kelp deletes such an entry only after a new look at it.
func (e Entry) MayBeLastCopy() bool { return e.Reason == StandbyEnded || e.Reason == VolumeMoved }

// IsSuperseded reports whether the data of the entry went on in another directory. A server must confirm that
// this directory still exists before kelp deletes the entry to make room for a standby copy.
func (e Entry) IsSuperseded() bool { return e.MayBeLastCopy() || e.Reason == Converted }
