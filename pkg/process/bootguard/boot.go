package bootguard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/program"
)

// envVariable contains the ID of the upgrade in the environment of the new program.
const envVariable = "KELP_PENDING_UPGRADE"

// Result is the result of Boot.
type Result struct {
	Guard   *Guard   // of the pending upgrade that this process has to confirm, or nil
	Outcome *Outcome // of an upgrade that this start completed or rolled back, or nil
	// Err is why the state of upgrades is unknown. kelp runs in any case.
	Err error
}

// Log logs the result. Boot itself runs before the log is configured.
func (e Result) Log(ctx context.Context) {
	switch {
	case e.Err != nil:
		log.G(ctx).WithError(e.Err).Error("failed to read upgrade state")
	case e.Outcome != nil && !e.Outcome.Succeeded:
		log.G(ctx).WithField("version", e.Outcome.To).WithField("reason", e.Outcome.Reason).Error("upgrade failed, rolled back to the previous version")
	case e.Guard != nil:
		log.G(ctx).WithField("version", e.Guard.record.To).WithField("count", e.Guard.record.Starts).Info("starting new version, upgrade is not confirmed yet")
	}
}

// system are the functions of the operating system that Boot uses.
type system struct {
	exec func(path string, args, env []string) error // returns only with an error
	self func() (string, error)
	now  func() time.Time
	// irreversible returns why the old program cannot run any more, or "". It may be nil.
	irreversible func(Record) string
}

// Boot must be called first at each start, with the version of this program. If an upgrade is
// pending, it replaces the process by the new program and does not return.
//
// Irreversible returns why the old program cannot run any more, or "". Then the new one is started
// again instead of a rollback.
func Boot(dir, version string, irreversible func(Record) string) Result {
	return boot(Store{dir}, version, system{exec: syscall.Exec, self: program.Path, now: time.Now, irreversible: irreversible})
}

func boot(s Store, version string, m system) Result {
	id := os.Getenv(envVariable)
	isNew := id != ""
	_ = os.Unsetenv(envVariable) // child processes must not inherit it
	r, pending, err := s.Pending()
	if errors.Is(err, fs.ErrPermission) {
		return Result{} // not root, which is reported later
	}
	if err != nil {
		return Result{Err: err}
	}
	if pending && isNew && id == r.ID && r.Abandoned == "" {
		return Result{Guard: &Guard{store: s, record: r, now: m.now}}
	}
	switch next, reason := decide(r, pending, observed{version, atomicfile.Exists(r.Candidate)}); next {
	case startNew:
		return s.startNew(r, m)
	case finish:
		o, err := s.finish(r, "", m.now())
		return Result{Outcome: &o, Err: err}
	case rollBack:
		if m.irreversible != nil && atomicfile.Exists(r.Candidate) {
			if why := m.irreversible(r); why != "" {
				return s.startAgain(r, reason+"; not rolled back: "+why, m)
			}
		}
		return s.rollBack(r, reason, m)
	}
	return Result{}
}

// startNew counts the start and executes the new program.
func (s Store) startNew(r Record, m system) Result {
	err := s.update(r.ID, func(r *Record) { r.Starts++ })
	if err == nil {
		err = m.exec(r.Candidate, os.Args, append(os.Environ(), envVariable+"="+r.ID))
	}
	return s.rollBack(r, fmt.Sprintf("cannot execute the new program: %v", err), m)
}

// startAgain executes the new program although it has failed. It keeps that program in any case.
func (s Store) startAgain(r Record, reason string, m system) Result {
	err := s.update(r.ID, func(r *Record) { r.Starts, r.Abandoned, r.LastError, r.Irreversible = 1, "", "", reason })
	if err == nil {
		err = m.exec(r.Candidate, os.Args, append(os.Environ(), envVariable+"="+r.ID))
	}
	return Result{Err: err}
}

// rollBack records the failure and runs the old program. It executes that if this process is the
// new program, which restarted itself.
func (s Store) rollBack(r Record, reason string, m system) Result {
	o, err := s.finish(r, reason, m.now())
	if self, selfErr := m.self(); err == nil && selfErr == nil && self != r.Program && atomicfile.Exists(r.Program) {
		err = fmt.Errorf("execute %s: %w", r.Program, m.exec(r.Program, os.Args, os.Environ()))
	}
	return Result{Outcome: &o, Err: err}
}

// finish records the outcome, a success if the reason is empty. If it is interrupted, the next
// start repeats it.
func (s Store) finish(r Record, reason string, now time.Time) (Outcome, error) {
	o := Outcome{ID: r.ID, From: r.From, To: r.To, Succeeded: reason == "", Reason: reason, Began: r.Began, Ended: now.UTC(), Snapshot: r.Snapshot, RequestedBy: r.RequestedBy, FromSHA256: r.FromSHA256}
	err := atomicfile.WriteJSON(s.outcome(), o)
	if err == nil && reason != "" {
		err = atomicfile.Remove(r.Candidate)
	}
	if err == nil {
		err = atomicfile.Remove(s.record())
	}
	return o, err
}

// update changes the record of the pending upgrade with that ID.
func (s Store) update(id string, change func(*Record)) error {
	return s.withLock(func() error {
		r, pending, err := s.Pending()
		if err != nil {
			return err
		}
		if !pending || r.ID != id {
			return ErrNotPending
		}
		change(&r)
		return atomicfile.WriteJSON(s.record(), r)
	})
}

// promote installs the new program and keeps the old one as the previous one. The name of the
// program always refers to a complete file.
func (s Store) promote(r Record, now time.Time) error {
	return s.withLock(func() error {
		found, pending, err := s.Pending()
		switch {
		case err != nil:
			return err
		case !pending || found.ID != r.ID || found.Abandoned != "":
			return ErrNotPending
		}
		link := r.Program + ".keep"
		if err := errors.Join(atomicfile.Remove(link), os.Link(r.Program, link)); err != nil {
			return fmt.Errorf("keep previous program: %w", err)
		}
		if err := os.Rename(link, Previous(r.Program)); err != nil {
			return fmt.Errorf("keep previous program: %w", err)
		}
		// A rename between two links to the same file does nothing.
		if err := atomicfile.Remove(link); err != nil {
			return err
		}
		if err := os.Rename(r.Candidate, r.Program); err != nil {
			return fmt.Errorf("install new program: %w", err)
		}
		if err := atomicfile.SyncDir(filepath.Dir(r.Program)); err != nil {
			return err
		}
		_, err = s.finish(r, "", now)
		return err
	})
}
