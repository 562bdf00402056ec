package child

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Command returns a command that ends with ctx, also if a process that it has started keeps its output
// open. It fails if its output is not read in time, so the limit suits an overloaded machine.
func Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.WaitDelay = 30 * time.Second
	return cmd
}

// Output runs a program, and returns its output without surrounding space. An error has the command
// and what the program printed.
func Output(ctx context.Context, name string, args ...string) (string, error) {
	var problems bytes.Buffer
	cmd := Command(ctx, name, args...)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	text := strings.TrimSpace(string(out))
	if err == nil {
		return text, nil
	}
	reason := cmp.Or(strings.TrimSpace(problems.String()), text)
	if reason != "" {
		err = fmt.Errorf("%w: %s", err, reason)
	}
	return text, fmt.Errorf("run %s: %w", strings.Join(cmd.Args, " "), err)
}

// RunExpendable runs a command that ends with this process. If the machine runs out of memory, the
// kernel kills it before any pod: it does not inherit the protection of kelp.
func RunExpendable(cmd *exec.Cmd) error {
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	// The kernel sends the signal when the thread ends that has started the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return err
	}
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", cmd.Process.Pid), []byte("1000"), 0) // fails if it has ended
	return cmd.Wait()
}
