package child

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// The errors of Run for a child that has exceeded one of its Limits.
var (
	ErrCPU    = errors.New("out of CPU time")
	ErrMemory = errors.New("out of memory")
)

// memoryMessages are what Go's runtime prints when it gets no memory for the heap or for a thread.
//
// Upstream (Go 1.26): the garbage collector does not check the allocation of a queue, and crashes in
// tryDrain. Remove it when TestDocumentThatNeedsMoreMemoryThanIsFreePrunesNothing always passes without.
var memoryMessages = []string{"out of memory", "cannot allocate memory", "pthread_create failed", "runtime.(*spanQueue).tryDrain"}

// Run runs a child with an input, and returns its output. The child ends with this process. A child
// that was killed because of its context looks like one that lacked memory: check the context first.
func Run(cmd *exec.Cmd, limits Limits, input io.Reader) ([]byte, error) {
	var out, problems bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, &out, &problems
	if err := RunExpendable(cmd); err != nil {
		return nil, explain(err, limits, problems.String())
	}
	return out.Bytes(), nil
}

// explain returns why a child has failed.
func explain(err error, limits Limits, problems string) error {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	status, _ := exit.Sys().(syscall.WaitStatus)
	killed := status.Signal() == syscall.SIGKILL
	used := exit.UserTime() + exit.SystemTime()
	switch {
	case killed && used >= limits.CPU*9/10:
		return ErrCPU
	case killed, slices.ContainsFunc(memoryMessages, func(m string) bool { return strings.Contains(problems, m) }):
		return ErrMemory
	}
	first, _, _ := strings.Cut(strings.TrimSpace(problems), "\n")
	return fmt.Errorf("%w: %s", err, first)
}
