package bootguard

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Record is an upgrade that is not confirmed yet.
type Record struct {
	ID          string        `json:"id"` // unique
	From        string        `json:"from"`
	To          string        `json:"to"`
	Program     string        `json:"program"`   // the path of kelp, which is the old version until the new one is ready
	Candidate   string        `json:"candidate"` // the path of the new version until then
	Timeout     time.Duration `json:"timeout"`   // how long a start may take to become ready
	Began       time.Time     `json:"began"`
	Snapshot    string        `json:"snapshot,omitempty"` // the name of the snapshot from before the upgrade
	RequestedBy string        `json:"for,omitempty"`      // the UID of the Upgrade object, if any
	Starts      int           `json:"starts"`             // of the new version so far
	LastError   string        `json:"lastError,omitempty"`
	// FromSHA256 is the checksum of the old program.
	FromSHA256 string `json:"fromSHA256,omitempty"`
	// Etcd is the version of etcd in the old program.
	Etcd string `json:"etcd,omitempty"`
	// Irreversible is why the new version has failed, and why it is started again anyway.
	Irreversible string `json:"irreversible,omitempty"`
	// Abandoned is the reason for the rollback. It is set before the old version starts again.
	Abandoned string `json:"abandoned,omitempty"`
}

// Outcome is the result of the last upgrade.
type Outcome struct {
	ID          string    `json:"id"`
	From        string    `json:"from"`
	To          string    `json:"to"`
	Succeeded   bool      `json:"succeeded"`
	Reason      string    `json:"reason,omitempty"` // why it failed
	Began       time.Time `json:"began"`
	Ended       time.Time `json:"ended"`
	Snapshot    string    `json:"snapshot,omitempty"`
	RequestedBy string    `json:"for,omitempty"`
	FromSHA256  string    `json:"fromSHA256,omitempty"`
}

// Previous returns where the previous version of a program is kept.
func Previous(program string) string { return program + ".previous" }

// Candidate returns where the new version of a program is until it is ready.
func Candidate(program string) string { return program + ".next" }

// ErrNotPending is returned for an upgrade that was completed or rolled back.
var ErrNotPending = errors.New("the upgrade is not pending any more")

// Store is a directory with the state of upgrades.
type Store struct{ Dir string }

func (s Store) record() string  { return filepath.Join(s.Dir, "trial.json") }
func (s Store) outcome() string { return filepath.Join(s.Dir, "last.json") }

// Pending returns the upgrade that is not confirmed yet. Ok is false if there is none.
func (s Store) Pending() (r Record, ok bool, err error) {
	ok, err = atomicfile.ReadJSON(s.record(), &r)
	return r, ok, err
}

// LastOutcome returns the outcome of the last upgrade. Ok is false if there was none.
func (s Store) LastOutcome() (o Outcome, ok bool, err error) {
	ok, err = atomicfile.ReadJSON(s.outcome(), &o)
	return o, ok, err
}

// Begin makes the next start use the new program.
func (s Store) Begin(r Record) error {
	return s.withLock(func() error {
		found, pending, err := s.Pending()
		switch {
		case err != nil:
			return err
		case pending:
			return fmt.Errorf("an upgrade to kelp %s is already pending", found.To)
		}
		return atomicfile.WriteJSON(s.record(), r)
	})
}

// Abandon marks the upgrade with that ID as failed: the next start uses the old program. The first
// reason is kept. It returns ErrNotPending if the upgrade is finished or the new program is
// installed.
func (s Store) Abandon(id, reason string) error {
	return s.withLock(func() error {
		r, pending, err := s.Pending()
		switch {
		case err != nil:
			return err
		case !pending || r.ID != id || !atomicfile.Exists(r.Candidate):
			return ErrNotPending
		case r.Abandoned != "":
			return nil
		}
		r.Abandoned = reason
		return atomicfile.WriteJSON(s.record(), r)
	})
}

// withLock calls do while no other process can change the store. It waits for the lock, which is
// held for milliseconds.
func (s Store) withLock(do func() error) error {
	if err := atomicfile.MkdirAll(s.Dir, 0o700); err != nil {
		return fmt.Errorf("create upgrade directory: %w", err)
	}
	return atomicfile.WithLock(s.Dir, do)
}
