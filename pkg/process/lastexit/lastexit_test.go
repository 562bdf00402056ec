package lastexit

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/kelp-project/kelp/pkg/health"
)

var damaged = health.Problem{Code: health.DatastoreDamaged, Cause: "bad log: crc mismatch"}

// endings are the ways in which a child process ends, one after the other in the same directory.
var endings = []struct {
	name  string
	end   func()
	code  health.Code
	cause string
}{
	{"error", func() {
		Record(health.Problem{Code: health.StartFailed, Cause: "open postgres://u:secret@db\nand more"})
	}, health.StartFailed, "open postgres://(redacted)@db; and more"},
	{"kill after a survived panic", func() { ExplainPanic("bad log", damaged); _ = syscall.Kill(os.Getpid(), syscall.SIGKILL) }, "", ""},
	{"explained panic", func() { ExplainPanic("bad log", damaged); panic("bad log") }, damaged.Code, damaged.Cause},
	{"another panic", func() { ExplainPanic("bad log", damaged); panic("boom") }, health.Crashed, "panic: boom"},
	{"panic as an error", func() { ExplainPanic("bad log", damaged); Record(health.Problem{Cause: "panic: bad log\ngoroutine 1"}) }, damaged.Code, damaged.Cause},
	{"fatal error", func() { new(sync.Mutex).Unlock() }, health.Crashed, "fatal error"},
	{"second process", func() { _ = child(os.Getenv("TEST_DIR"), "error").Run() }, "", ""},
}

func child(dir, ending string) *exec.Cmd {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "TEST_DIR="+dir, "TEST_ENDING="+ending)
	return cmd
}

func TestMain(m *testing.M) {
	for _, e := range endings {
		if e.name == os.Getenv("TEST_ENDING") {
			_ = Begin(os.Getenv("TEST_DIR"))
			e.end()
			os.Exit(1)
		}
	}
	os.Exit(m.Run())
}

func TestEachRunHasOnlyItsOwnCause(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/exits"
	var before Run
	for _, e := range endings {
		cmd := child(dir, e.name)
		_ = cmd.Run() // always fails
		last, previous := Read(dir)
		if last.PID != cmd.Process.Pid || last.Problem.Code != e.code || !strings.HasPrefix(last.Problem.Cause, e.cause) {
			t.Errorf("%s: got %#v, want %s: %s", e.name, last, e.code, e.cause)
		}
		if previous.PID != before.PID || previous.Problem.Cause != before.Problem.Cause {
			t.Errorf("%s: the previous run is %v, want %v", e.name, previous, before)
		}
		before = last
	}
}
