package scenario

import (
	"bufio"
	"context"
	"errors"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

var (
	// overloaded matches errors of requests that were too slow, as they occur on a busy machine.
	overloaded = regexp.MustCompile(`(?i)timed out|timeout|deadline exceeded|leader changed|currently unable to handle|too many requests`)
	// alreadyDone matches errors of a repeated request whose first attempt had succeeded.
	alreadyDone = regexp.MustCompile(`\((AlreadyExists|NotFound)\)`)
)

// MustKubectl runs kelp kubectl and returns its output. It repeats requests that time out. The test
// fails on all other errors.
func (s *Server) MustKubectl(t *testing.T, args ...string) string {
	t.Helper()
	return s.MustKubectlInput(t, "", args...)
}

// MustKubectlInput is like MustKubectl, with a standard input.
func (s *Server) MustKubectlInput(t *testing.T, input string, args ...string) string {
	t.Helper()
	var r hosts.Result
	repeated := false
	hosts.Eventually(t, Ready, "kubectl "+strings.Join(args, " "), func(ctx context.Context) (err error) {
		r, err = s.Exec(ctx, input, append([]string{hosts.KelpPath, "kubectl"}, args...)...)
		if err == nil && r.Code != 0 && overloaded.MatchString(r.Stderr) {
			repeated = true
			err = errors.New(r.Stderr)
		}
		return err
	})
	if r.Code != 0 && !(repeated && alreadyDone.MatchString(r.Stderr)) {
		t.Fatalf("kubectl %s on %s: exit status %d: %s", strings.Join(args, " "), s.Name, r.Code, r.Stderr)
	}
	return strings.TrimSpace(r.Stdout)
}

// Apply applies manifests with kubectl.
func (s *Server) Apply(t *testing.T, manifests string) {
	t.Helper()
	s.MustKubectlInput(t, manifests, "apply", "-f", "-")
}

// StartKubectl starts a kubectl command that keeps running until the end of the test, and returns
// the lines that it prints.
func (s *Server) StartKubectl(t *testing.T, args ...string) <-chan string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cmd := s.Command(ctx, append([]string{hosts.KelpPath, "kubectl"}, args...)...)
	r, w := io.Pipe()
	cmd.Stdout, cmd.Stderr = w, w
	if err := cmd.Start(); err != nil {
		t.Fatalf("start kubectl %v: %v", args, err)
	}
	lines := make(chan string, 1000)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer func() { _ = w.Close() }()
		_ = cmd.Wait() // the test kills it, so the status has no meaning
	}()
	go func() {
		defer close(lines)
		for scanner := bufio.NewScanner(r); scanner.Scan(); {
			lines <- scanner.Text()
		}
	}()
	t.Cleanup(func() { cancel(); <-ended })
	return lines
}

// AwaitLine waits until a command prints a line that contains want.
func AwaitLine(t *testing.T, lines <-chan string, want string) {
	t.Helper()
	limit := time.NewTimer(Ready)
	defer limit.Stop()
	var seen []string
	for {
		select {
		case line, ok := <-lines:
			if !ok {
				t.Fatalf("the command exited without printing %q, after %q", want, seen)
			}
			if strings.Contains(line, want) {
				return
			}
			seen = append(seen, line)
		case <-limit.C:
			t.Fatalf("the command did not print %q, only %q", want, seen)
		}
	}
}
