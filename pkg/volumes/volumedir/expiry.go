package volumedir

import (
	"context"
	"time"
)

// ExpiryPath is where a node asks a server about the entries of its trash, directly before it deletes any. It posts
// a Question, and gets an Answer.
const ExpiryPath = "/v1-kelp/volume-expiry"

// MaxAsked is how many entries one Question has at most.
const MaxAsked = 1000

// Question has the entries that a node would delete.
type Question struct {
	Entries []AgedEntry `json:"entries"`
	// KeepSeconds is the setting volumes.keepDeleted of that node.
	KeepSeconds int64 `json:"keepSeconds"`
}

// AgedEntry is an entry with the time for which kelp has run on its node since the deletion.
type AgedEntry struct {
	Entry
	AgeSeconds int64 `json:"ageSeconds"`
}

// Answer has the fate of each entry of a Question, by its ID.
type Answer struct {
	Fates map[string]Fate `json:"fates"`
}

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

// Expire deletes an entry if its fate allows that, and reports whether it has done so. The fate does not apply to an
// entry whose reason has changed since its listing.
func (t Trash) Expire(ctx context.Context, e Entry, fate Fate, diskIsFull bool) (bool, error) {
	if !fate.Allows(diskIsFull) || !e.Expendable() || t.read(e.ID).Reason != e.Reason {
		return false, nil
	}
	err := t.Purge(ctx, e.ID)
	return err == nil, err
}

// MayBeLastCopy reports whether the entry is in the trash only because another machine had its data. That
// machine can have died since, so kelp deletes such an entry only after a new look at it.
func (e Entry) MayBeLastCopy() bool { return e.Reason == StandbyEnded || e.Reason == VolumeMoved }

// IsSuperseded reports whether the data of the entry went on in another directory. A server must confirm that
// this directory still exists before kelp deletes the entry to make room for a standby copy.
func (e Entry) IsSuperseded() bool { return e.MayBeLastCopy() || e.Reason == Converted }
