package lastexit

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	lastFile, previousFile = "last", "previous"
	// process is the component of a problem that belongs to no other one.
	process = "kelp"
)

// Run is a run of kelp.
type Run struct {
	PID     int            `json:"pid,omitempty"`
	Problem health.Problem `json:"problem,omitzero"` // why it has ended, if that is known
}

// entry is a line of the file.
type entry struct {
	Run
	Panic string `json:"panic,omitempty"` // the problem applies only if this panic ends the run
}

// lock and file stay open until the process ends. They are nil without Begin.
var lock, file *os.File

// Begin starts the record of this process, before it starts any component. It fails and changes
// nothing while another process keeps its record in dir.
func Begin(dir string) (err error) {
	defer unix.Umask(unix.Umask(0o022)) // containers with user namespaces must pass through the run directory
	if err := os.MkdirAll(dir, 0o711); err != nil {
		return err
	}
	lock, err = os.Open(dir)
	if err != nil {
		return err
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return err
	}
	path := filepath.Join(dir, lastFile)
	_ = os.Rename(path, filepath.Join(dir, previousFile)) // missing after a boot
	file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(Run{PID: os.Getpid()}), debug.SetCrashOutput(file, debug.CrashOptions{}))
}

// Record records the problem with which the process is about to exit.
func Record(p health.Problem) { ExplainPanic("", p) }

// ExplainPanic records the problem behind a panic with this message. It has no effect if the process
// survives the panic.
func ExplainPanic(message string, p health.Problem) {
	if file == nil {
		return
	}
	p.Cause, p.Remedy = summary(p.Cause), printable.Redact(p.Remedy)
	e := entry{Run{os.Getpid(), p.Complete(process, time.Now())}, summary(message)}
	_ = json.NewEncoder(file).Encode(e) // the log has the error, too
}

// summary returns an error message on one line, without secrets and stacks.
func summary(text string) string {
	text, _, _ = strings.Cut(printable.Redact(text), "\ngoroutine ")
	return strings.ReplaceAll(strings.TrimSpace(text), "\n", "; ")
}

// Read returns the last run, which may still go on, and the one before. An unknown run is empty.
func Read(dir string) (last, previous Run) {
	return readRun(filepath.Join(dir, lastFile)), readRun(filepath.Join(dir, previousFile))
}

func readRun(path string) (run Run) {
	info, err := os.Stat(path)
	if err != nil {
		return run
	}
	text, _ := os.ReadFile(path)
	var explained entry
	for line := range strings.Lines(string(text)) {
		var e entry
		if json.Unmarshal([]byte(line), &e) != nil {
			// Go writes the reason of a fatal error only to standard error, and here an empty line.
			crash := errors.New(cmp.Or(summary(line), "fatal error of the Go runtime; the log has its reason"))
			run.Problem = health.From(crash, health.Crashed).Complete(process, info.ModTime())
			break
		}
		if e.Panic != "" {
			explained = e
		} else {
			run = e.Run
		}
	}
	if explained.Panic != "" && strings.Contains(run.Problem.Cause, explained.Panic) {
		return explained.Run
	}
	return run
}
