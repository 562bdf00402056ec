package volumedir

import (
	"context"
	"errors"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
)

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
	// Recreated is set if that reason is ErrRecreated.
	Recreated bool `json:"recreated,omitempty"`
	// LastOfDeleted is set if that reason is ErrLastOfDeleted.
	LastOfDeleted bool `json:"lastOfDeleted,omitempty"`
}

// ErrLastOfDeleted reports an entry that has the newest data of a deleted claim, because the volume itself has not
// reached the trash.
var ErrLastOfDeleted = errors.New("the claim was deleted, and this copy has its newest data")

// ErrRecreated reports the former data of a claim that was created again without it. Only a full disk deletes it.
var ErrRecreated = errors.New("the claim was created again without this data")

// ErrClaimIsBack reports data about which a restored cluster has yet to decide.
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

// KeepAsDeleted changes an entry, so that it stays for as long as the volume of a claim that is deleted now.
func (t Trash) KeepAsDeleted(e Entry) error {
	if !exists(t.Path(e.ID)) {
		return nil
	}
	e.Reason = ClaimDeleted
	if e.Until.IsZero() {
		e.Until = e.Deleted
	}
	e.Deleted = time.Now()
	return t.describe(e)
}

// Answer is what a node has heard from the servers about an entry.
type Answer int

// The answers.
const (
	Unconfirmed Answer = iota // no server has allowed the deletion
	Allowed
	Needed // the claim has come back, and may need the entry
)

// MayExpire reports whether kelp may delete the entry by itself.
func (e Entry) MayExpire(answer Answer, diskIsFull bool) bool {
	c := e.Descent()
	c.Confirmed = answer == Allowed && e.Expendable()
	// A full disk may be the reason why no server responds, so these entries then need no answer.
	yieldsToFullDisk := diskIsFull && answer != Needed && !e.MayBeLastCopy() && e.Expendable()
	c.Released = e.Reason == DataReplaced || yieldsToFullDisk
	return descent.MayDelete(c)
}

// Expire deletes the entry with an ID if its current description allows that, and reports whether it has done so.
func (t Trash) Expire(ctx context.Context, id string, answer Answer, diskIsFull bool) (bool, error) {
	if !t.read(id).MayExpire(answer, diskIsFull) {
		return false, nil
	}
	err := t.Purge(ctx, id)
	return err == nil, err
}

// MayBeLastCopy reports whether the entry is in the trash only because another machine had its data. That
// machine can have died since, so kelp deletes such an entry only after a new look at it.
func (e Entry) MayBeLastCopy() bool { return e.Reason == StandbyEnded || e.Reason == VolumeMoved }

// IsSuperseded reports whether the data of the entry went on in another directory. A server must confirm that
// this directory still exists before kelp deletes the entry to make room for a standby copy.
func (e Entry) IsSuperseded() bool { return e.MayBeLastCopy() || e.Reason == Converted }
