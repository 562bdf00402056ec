package hosts

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// watchdogVariable makes this program the watchdog of the lab in the directory that it names.
const watchdogVariable = "KELP_TEST_WATCHDOG"

// watchdog is a process that removes a lab when its owner has ended. The kernel then kills only
// systemd-nspawn, and the host's PID 1 outlives that. A signal handler would not run after SIGKILL, a
// panic or the timeout of a test.
type watchdog struct {
	cmd *exec.Cmd
	// alive is the watchdog's input. The kernel closes it when this process ends.
	alive io.Closer
}

func init() {
	dir := os.Getenv(watchdogVariable)
	if dir == "" {
		return
	}
	if err := watch(dir); err != nil {
		fmt.Fprintln(os.Stderr, "remove test hosts:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// watch removes a lab at the end of the standard input.
func watch(dir string) error {
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		return fmt.Errorf("wait for the owner of %s: %w", dir, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return removeLab(ctx, dir)
}

func startWatchdog(dir string) (*watchdog, error) {
	cmd := exec.Command("/proc/self/exe") // go test and go run delete the file
	cmd.Env = append(os.Environ(), watchdogVariable+"="+dir)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // signals to the process group do not reach it
	alive, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &watchdog{cmd: cmd, alive: alive}, nil
}

// end lets the watchdog remove what is left of the lab, and waits for it.
func (w *watchdog) end() error {
	if w == nil {
		return nil
	}
	_ = w.alive.Close() // fails if it is closed
	if err := w.cmd.Wait(); err != nil {
		return fmt.Errorf("wait for the watchdog of the lab: %w", err)
	}
	return nil
}
