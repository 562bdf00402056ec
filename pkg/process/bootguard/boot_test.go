package bootguard

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// machine is a program with a pending upgrade, and records what is executed.
type machine struct {
	Store
	t            *testing.T
	record       Record
	executed     []string
	execErr      error
	self         string
	irreversible string
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	dir := t.TempDir()
	program := filepath.Join(dir, "bin", "kelp")
	b := &machine{Store: Store{filepath.Join(dir, "data", "upgrade")}, t: t, self: program, execErr: errors.New("exec format error")}
	b.record = Record{ID: "one", From: "v1", To: "v2", Program: program, Candidate: Candidate(program), Timeout: time.Minute, Began: time.Now()}
	if err := os.MkdirAll(filepath.Dir(program), 0o755); err != nil {
		t.Fatal(err)
	}
	b.write(program, "old")
	b.write(b.record.Candidate, "new")
	if err := b.Begin(b.record); err != nil {
		t.Fatal(err)
	}
	return b
}

func (b *machine) write(path, text string) {
	b.t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		b.t.Fatal(err)
	}
}

// boot simulates a start of a version. Executing a program does not return, so it panics here.
func (b *machine) boot(version string) (e Result, executed string) {
	b.t.Helper()
	type replaced struct{ path string }
	defer func() {
		if r := recover(); r != nil {
			executed = r.(replaced).path
		}
	}()
	return boot(b.Store, version, system{now: time.Now, self: func() (string, error) { return b.self, nil },
		irreversible: func(Record) string { return b.irreversible },
		exec: func(path string, _, env []string) error {
			if b.execErr != nil && path == b.record.Candidate {
				return b.execErr
			}
			b.executed = append(b.executed, path)
			if !slices.Contains(env, envVariable+"="+b.record.ID) && path == b.record.Candidate {
				b.t.Error("the environment of the new program lacks the ID of the upgrade")
			}
			panic(replaced{path})
		}}), ""
}

// checkEnded checks the outcome and the files after an upgrade.
func (b *machine) checkEnded(succeeded bool, reason, program, previous string) {
	b.t.Helper()
	o, found, err := b.LastOutcome()
	if err != nil || !found || o.Succeeded != succeeded || !strings.Contains(o.Reason, reason) {
		b.t.Errorf("the outcome is %+v, %v; want %q", o, err, reason)
	}
	if _, pending, err := b.Pending(); pending || err != nil {
		b.t.Errorf("the upgrade is still pending: %v", err)
	}
	for path, want := range map[string]string{b.record.Program: program, Previous(b.record.Program): previous, b.record.Candidate: "-", b.record.Program + ".keep": "-"} {
		text, err := os.ReadFile(path)
		if os.IsNotExist(err) {
			text, err = []byte("-"), nil
		}
		if err != nil || string(text) != want {
			b.t.Errorf("%s holds %q, %v; want %q", path, text, err, want)
		}
	}
}

// candidate returns the Guard of the new program.
func (b *machine) candidate() *Guard {
	b.t.Helper()
	r, pending, err := b.Pending()
	if err != nil || !pending {
		b.t.Fatalf("no pending upgrade: %v", err)
	}
	return &Guard{store: b.Store, record: r, now: time.Now}
}

func TestReadyProgramIsInstalled(t *testing.T) {
	b := newMachine(t)
	b.execErr = nil
	if _, path := b.boot("v1"); path != b.record.Candidate {
		t.Fatalf("executed %q", path)
	}
	t.Setenv(envVariable, b.record.ID)
	e, path := b.boot("v2")
	if e.Guard == nil || path != "" {
		t.Fatalf("%+v, executed %q", e, path)
	}
	if _, left := os.LookupEnv(envVariable); left {
		t.Error("child processes inherit the variable")
	}
	if !e.Guard.Confirm(t.Context()) {
		t.Error("the upgrade is not confirmed")
	}
	b.checkEnded(true, "", "new", "old")
	e.Guard.Confirm(t.Context()) // again, because a node can become ready several times
	b.checkEnded(true, "", "new", "old")
	if e, path := b.boot("v2"); e.Guard != nil || e.Outcome != nil || e.Err != nil || path != "" {
		t.Errorf("next start: %+v, executed %q", e, path)
	}
}

// The old program starts again even if the new one never runs long enough to report anything.
func TestRollbackAfterThreeStarts(t *testing.T) {
	t.Parallel()
	b := newMachine(t)
	b.execErr = nil
	for range maxStarts {
		if _, path := b.boot("v1"); path != b.record.Candidate {
			t.Fatalf("executed %q", path)
		}
	}
	b.candidate().RecordFailure(errors.New("no disk"))
	e, path := b.boot("v1")
	if path != "" || e.Guard != nil || e.Outcome == nil || e.Err != nil {
		t.Errorf("%+v, executed %q", e, path)
	}
	b.checkEnded(false, "3 starts: no disk", "old", "-")
}

func TestRollbackIfProgramCannotBeExecuted(t *testing.T) {
	t.Parallel()
	b := newMachine(t)
	if e, path := b.boot("v1"); path != "" || e.Outcome == nil || e.Err != nil {
		t.Errorf("%+v, executed %q", e, path)
	}
	b.checkEnded(false, "exec format error", "old", "-")
}

// After a timeout the new program restarts itself, which must start the old one.
func TestRollbackAfterTimeout(t *testing.T) {
	t.Parallel()
	b := newMachine(t)
	g := b.candidate()
	g.record.Timeout = time.Millisecond
	restarted := make(chan struct{})
	g.SetPending(func() string { return "datastore" })
	defer g.Watch(t.Context(), func() { close(restarted) })()
	<-restarted
	if g.Confirm(t.Context()) {
		t.Error("an abandoned upgrade was confirmed")
	}
	b.self = b.record.Candidate
	if _, path := b.boot("v2"); path != b.record.Program {
		t.Errorf("executed %q", path)
	}
	b.checkEnded(false, "waiting for datastore", "old", "-")
}

func TestConfirmedUpgradeIsNotRolledBack(t *testing.T) {
	t.Parallel()
	b := newMachine(t)
	g := b.candidate()
	g.Confirm(t.Context())
	if err := b.Abandon(b.record.ID, "late"); !errors.Is(err, ErrNotPending) {
		t.Errorf("abandon a confirmed upgrade: %v", err)
	}
	g.record.Timeout = 0
	ctx, cancel := context.WithCancel(t.Context())
	defer g.Watch(ctx, func() { t.Error("the confirmed upgrade was abandoned") })()
	cancel()
	b.checkEnded(true, "", "new", "old")
}

// An interruption between any two steps loses nothing, and the next start completes the upgrade or
// the rollback.
func TestInterruptedUpgradeIsCompleted(t *testing.T) {
	t.Parallel()
	link := func(b *machine, from, to string) {
		if err := os.Link(from, to); err != nil {
			b.t.Fatal(err)
		}
	}
	rename := func(b *machine, from, to string) {
		if err := os.Rename(from, to); err != nil {
			b.t.Fatal(err)
		}
	}
	linked := func(b *machine) { link(b, b.record.Program, b.record.Program+".keep") }
	previous := func(b *machine) { link(b, b.record.Program, Previous(b.record.Program)) }
	swapped := func(b *machine) { previous(b); rename(b, b.record.Candidate, b.record.Program) }
	recorded := func(reason string) func(*machine) {
		return func(b *machine) {
			if err := atomicfile.WriteJSON(b.outcome(), Outcome{ID: b.record.ID, Succeeded: reason == "", Reason: reason}); err != nil {
				b.t.Fatal(err)
			}
		}
	}
	for name, c := range map[string]struct {
		steps   func(*machine)
		version string // of the next start
		retried bool   // by the new program, which becomes ready
		reason  string
	}{
		"old program linked":    {linked, "v1", true, ""},
		"old program kept":      {previous, "v1", true, ""},
		"new program installed": {swapped, "v2", false, ""},
		"success recorded":      {func(b *machine) { swapped(b); recorded("")(b) }, "v2", false, ""},
		"abandoned":             {func(b *machine) { _ = b.Abandon("one", "slow") }, "v1", false, "slow"},
		"failure recorded":      {func(b *machine) { _ = b.Abandon("one", "slow"); recorded("slow")(b) }, "v1", false, "slow"},
		"new program removed":   {func(b *machine) { _ = b.Abandon("one", "slow"); _ = os.Remove(b.record.Candidate) }, "v1", false, "slow"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newMachine(t)
			b.execErr = nil
			c.steps(b)
			e, path := b.boot(c.version)
			switch {
			case c.retried && path == b.record.Candidate:
				b.candidate().Confirm(t.Context())
			case c.retried || path != "" || e.Outcome == nil || e.Err != nil:
				t.Errorf("%+v, executed %q", e, path)
			}
			if c.reason == "" {
				b.checkEnded(true, "", "new", "old")
			} else {
				b.checkEnded(false, c.reason, "old", "-")
			}
		})
	}
}

func TestSecondUpgradeIsRejectedWhilePending(t *testing.T) {
	t.Parallel()
	b := newMachine(t)
	if err := b.Begin(Record{ID: "two", To: "v3"}); err == nil || !strings.Contains(err.Error(), "kelp v2 is already pending") {
		t.Errorf("second upgrade: %v", err)
	}
	if err := b.Abandon("two", "x"); !errors.Is(err, ErrNotPending) {
		t.Errorf("abandon with another ID: %v", err)
	}
}

// kelp starts even if the state of upgrades is invalid or missing.
func TestInvalidRecordDoesNotPreventStart(t *testing.T) {
	t.Parallel()
	b := newMachine(t)
	b.write(b.Store.record(), "{")
	if e, path := b.boot("v1"); e.Err == nil || path != "" {
		t.Errorf("%+v, executed %q", e, path)
	}
	b.Dir = filepath.Join(t.TempDir(), "none")
	if e, path := b.boot("v1"); e != (Result{}) || path != "" {
		t.Errorf("%+v, executed %q", e, path)
	}
}

func TestStateLine(t *testing.T) {
	t.Parallel()
	b := newMachine(t)
	if got := b.State().Line(time.Now()); !strings.HasPrefix(got, "to v2 is not confirmed yet") {
		t.Error(got)
	}
	if err := b.Abandon("one", "by hand"); err != nil {
		t.Fatal(err)
	}
	if got := b.State().Line(time.Now()); !strings.Contains(got, "rolling back to v1: by hand") {
		t.Error(got)
	}
	b.boot("v1")
	if got := b.State().Line(time.Now()); !strings.HasPrefix(got, "to v2 FAILED") || !strings.HasSuffix(got, "by hand") {
		t.Error(got)
	}
	if got := (Store{t.TempDir()}).State().Line(time.Now()); got != "" {
		t.Error(got)
	}
}

// The preflight checks report a data directory that is a file.
func TestBootIgnoresInvalidDataDirectory(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if e := Boot(filepath.Join(file, "upgrade"), "v1", nil); e.Err != nil || e.Guard != nil || e.Outcome != nil {
		t.Errorf("got %+v", e)
	}
}

// A start without root permissions is rejected later, and Boot reports nothing.
func TestBootWithoutRoot(t *testing.T) {
	t.Parallel()
	b := newMachine(t)
	if err := os.Chmod(b.Dir, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(b.Dir, 0o700) })
	if os.Geteuid() == 0 {
		// Changes only this thread, which ends with the test.
		runtime.LockOSThread()
		if err := unix.Setfsuid(65534); err != nil {
			t.Fatal(err)
		}
	}
	e, path := b.boot("v1")
	if os.Geteuid() == 0 {
		if err := unix.Setfsuid(0); err != nil {
			t.Fatal(err)
		}
	}
	if e != (Result{}) || path != "" {
		t.Errorf("%+v, executed %q", e, path)
	}
}

func TestNewProgramStaysIfTheOldOneCannotRun(t *testing.T) {
	b := newMachine(t)
	b.execErr, b.irreversible = nil, "etcd is newer"
	if err := b.Abandon(b.record.ID, "not ready"); err != nil {
		t.Fatal(err)
	}
	for range 2 * maxStarts {
		if _, path := b.boot("v1"); path != b.record.Candidate {
			t.Fatalf("executed %q", path)
		}
	}
	if line := b.State().Line(time.Now()); !strings.Contains(line, "not rolled back: etcd is newer") {
		t.Errorf("the state is %q", line)
	}
	if !b.candidate().Confirm(t.Context()) {
		t.Fatal("the new program cannot complete the upgrade")
	}
	b.checkEnded(true, "", "new", "old")
}
