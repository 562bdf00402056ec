package machine

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/initsystem"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/program"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/upgrade/installation"
)

const (
	// waitGrace is how long Await waits after the timeout of the upgrade before it stops the
	// process itself.
	waitGrace = 10 * time.Second
	// restartTimeout is how long systemd may take to accept a restart.
	restartTimeout = 30 * time.Second
	// rollbackTimeout is how long the old version may take to become ready. systemd gives a hanging
	// process half a minute to stop.
	rollbackTimeout = 2 * time.Minute
	// downGrace is how long the service must be down before the upgrade counts as failed.
	downGrace = 3 * time.Second
	// componentsTimeout is how long to wait for the components that start after the node is ready.
	componentsTimeout = 30 * time.Second
)

// FailedError is returned if the new version did not become ready.
type FailedError struct {
	Outcome     bootguard.Outcome
	Log         []string // the last log lines, if systemd has them
	RollbackErr error    // why the old version is not ready, nil if it is
}

// Error returns the reason and the result of the rollback.
func (e *FailedError) Error() string {
	text := fmt.Sprintf("upgrade to kelp %s failed: %s", e.Outcome.To, e.Outcome.Reason)
	if e.RollbackErr == nil {
		text += fmt.Sprintf("; rolled back to kelp %s", e.Outcome.From)
	} else {
		text += fmt.Sprintf("; kelp %s is not ready after the rollback: %v", e.Outcome.From, e.RollbackErr)
	}
	if len(e.Log) > 0 {
		text += "\nlast log lines:\n  " + strings.Join(e.Log, "\n  ")
	}
	return text
}

// Switch restarts kelp with the new version.
func (u *Upgrade) Switch(ctx context.Context) error {
	if u.Running.Unit == "" {
		return u.Restart(ctx)
	}
	// If kelp restarts itself, ctx ends before systemctl returns.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restartTimeout)
	defer cancel()
	return initsystem.Restart(ctx, u.Running.Unit)
}

// errPending is returned while the upgrade is not confirmed yet.
var errPending = errors.New("the upgrade is not confirmed yet")

// Await waits until the upgrade is confirmed or rolled back. If the process does neither, Await
// starts the rollback.
func (u *Upgrade) Await(ctx context.Context, r bootguard.Record) error {
	var outcome bootguard.Outcome
	finished := func(context.Context) error {
		last, found, err := u.store().LastOutcome()
		switch {
		case err != nil:
			return err
		case !found || last.ID != r.ID:
			return errPending
		}
		outcome = last
		return nil
	}
	var downSince time.Time
	down := false
	err := poll.Until(ctx, r.Timeout+waitGrace, func(ctx context.Context) error {
		if err := finished(ctx); err == nil {
			return nil
		}
		// A restart passes through the same state.
		if !u.isDown(ctx) {
			downSince = time.Time{}
		} else if downSince.IsZero() {
			downSince = time.Now()
		}
		if down = !downSince.IsZero() && time.Since(downSince) > downGrace; down {
			return nil
		}
		return errPending
	})
	if ctx.Err() != nil {
		return fmt.Errorf("the upgrade to kelp %s continues in the background: see kelp status", r.To)
	}
	if finished(ctx) != nil {
		reason := fmt.Sprintf("not ready after %s", r.Timeout)
		if down && err == nil {
			reason = "the process exited and systemd does not restart it"
		}
		if err := u.abandon(ctx, r, reason); err != nil {
			return err
		}
		if err := poll.Until(ctx, rollbackTimeout, finished); err != nil {
			return fmt.Errorf("upgrade to kelp %s failed: %s; the rollback failed, too: %w", r.To, reason, err)
		}
	}
	if outcome.Succeeded {
		u.waitForComponents(ctx)
		return nil
	}
	return u.failure(ctx, outcome)
}

// abandon marks the upgrade as failed and restarts kelp with the old version.
func (u *Upgrade) abandon(ctx context.Context, r bootguard.Record, reason string) error {
	switch err := u.store().Abandon(r.ID, reason); {
	case errors.Is(err, bootguard.ErrNotPending):
		return nil // finished meanwhile
	case err != nil:
		return err
	}
	u.Progress.Step("rolling back from kelp " + r.To + ": " + reason)
	if err := installation.At(u.Config.Paths()).RestoreFiles(ctx, r.From); err != nil { // the new unit may start nothing
		u.Progress.Stepf("could not restore the unit and the scripts: %v", err)
	}
	err := u.Switch(ctx)
	if err != nil && u.Running.Unit == "" {
		return u.kill(r)
	}
	return err
}

// kill kills a new version that does not respond and is not a systemd service. The user or another
// supervisor has to start kelp again.
func (u *Upgrade) kill(r bootguard.Record) error {
	path, err := program.PathOf(u.Running.PID)
	if err != nil || path != r.Candidate {
		return nil // exited, or already the old version
	}
	if err := unix.Kill(u.Running.PID, unix.SIGKILL); err != nil {
		return fmt.Errorf("kill new version, process %d: %w", u.Running.PID, err)
	}
	u.Progress.Stepf("killed process %d: start kelp again unless a supervisor does", u.Running.PID)
	return nil
}

// isDown reports whether the service is stopped and systemd does not restart it.
func (u *Upgrade) isDown(ctx context.Context) bool {
	if u.Running.Unit == "" {
		return false
	}
	unit, _ := initsystem.Show(ctx, u.Running.Unit) // unknown is not down
	return unit.ActiveState == "failed" || unit.ActiveState == "inactive"
}

// waitForComponents waits for the components that start after the node, and reports those that are
// not ready.
func (u *Upgrade) waitForComponents(ctx context.Context) {
	err := poll.Until(ctx, componentsTimeout, u.isReady)
	if err != nil {
		u.Progress.Stepf("the node is ready, but some components are not: %v; see kelp status", err)
	}
}

func (u *Upgrade) isReady(ctx context.Context) error {
	st, err := localapi.Ask(ctx, u.Config.Paths().StatusSocket)
	if err == nil && !st.Ready {
		err = errors.New(st.Line(time.Now()))
	}
	return err
}

// failure returns why the upgrade failed, after waiting for the old version.
func (u *Upgrade) failure(ctx context.Context, o bootguard.Outcome) error {
	failure := &FailedError{Outcome: o, RollbackErr: poll.Until(ctx, rollbackTimeout, u.isReady)}
	if u.Running.Unit != "" {
		failure.Log = lastLogLines(ctx, u.Running.Unit, o)
	}
	return failure
}

// lastLogLines returns the last lines that the service logged during the upgrade.
func lastLogLines(ctx context.Context, unit string, o bootguard.Outcome) []string {
	const count = 10
	at := func(t time.Time) string { return fmt.Sprintf("@%d.%06d", t.Unix(), t.Nanosecond()/1000) }
	// Only lines of the service itself, not those of systemd about it. With --since, --lines would
	// return the first ones.
	text, err := child.Output(ctx, "journalctl", "--no-pager", "--output=cat", "--since="+at(o.Began), "--until="+at(o.Ended), "_SYSTEMD_UNIT="+unit)
	if err != nil || text == "" {
		return nil // the recorded reason must be enough
	}
	lines := strings.Split(text, "\n")
	return lines[max(0, len(lines)-count):]
}
