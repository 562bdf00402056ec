package helm

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/internal/program"
)

// limitError is returned for an operation that exceeded a limit. Another attempt would, too.
type limitError struct{ reason string }

// Error returns which limit was exceeded.
func (e *limitError) Error() string { return e.reason }

// operate runs an operation in a process of its own. The process ends with ctx, and with this one.
func operate(ctx context.Context, command func(context.Context) (*exec.Cmd, error), r release.Request) (release.Response, error) {
	request, err := r.Encode()
	if err != nil {
		return release.Response{}, err
	}
	limit := longest(r.Timeout)
	inner, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cmd, err := command(inner)
	if err != nil {
		return release.Response{}, err
	}
	var out, problems bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = request, &out, &problems, program.WaitDelay
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	// The kernel sends the signal when the thread ends that has started the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err = cmd.Run()
	switch {
	case ctx.Err() != nil:
		return release.Response{}, ctx.Err()
	case inner.Err() != nil:
		return release.Response{}, &limitError{fmt.Sprintf("took longer than %s", limit)}
	case err != nil:
		return release.Response{}, explain(err, problems.String())
	}
	var response release.Response
	if err := json.Unmarshal(out.Bytes(), &response); err != nil {
		return response, fmt.Errorf("read result of Helm: %w", err)
	}
	if response.Error != "" {
		return response, errors.New(response.Error)
	}
	return response, nil
}

// longest returns how long an operation may take. Helm's timeout is for each hook.
func longest(timeout time.Duration) time.Duration { return 10*time.Minute + 4*timeout }

// explain returns why a process has failed without a response.
func explain(err error, problems string) error {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return fmt.Errorf("run process for Helm: %w", err)
	}
	status, _ := exit.Sys().(syscall.WaitStatus)
	used := exit.UserTime() + exit.SystemTime()
	switch {
	case status.Signal() == syscall.SIGKILL && used >= release.MaxCPU*9/10:
		return &limitError{fmt.Sprintf("the chart needs more than %s of CPU time: check its templates for endless loops", release.MaxCPU)}
	case status.Signal() == syscall.SIGKILL, strings.Contains(problems, "out of memory"), strings.Contains(problems, "cannot allocate memory"):
		return &limitError{fmt.Sprintf("the chart or its repository needs more memory than the machine has, or than %d MiB", release.MaxMemory>>20)}
	}
	problems = strings.TrimSpace(problems)
	first, _, _ := strings.Cut(problems, "\n")
	return fmt.Errorf("run Helm: %w: %s", err, first)
}
