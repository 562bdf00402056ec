package container

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/kelp-project/kelp/pkg/internal/program"
)

// NeedsInit reports whether a process with this ID and command line must call Init. Only a server and
// an agent start processes that become orphans.
func NeedsInit(pid int, args []string) bool {
	if pid != 1 || len(args) < 2 {
		return false
	}
	return args[1] == "server" || args[1] == "agent"
}

// Init runs this binary again as a child, forwards signals to it, and reaps all processes that end.
// It returns the child's exit status. One process cannot do both: by waiting for any child, it would
// take the exit statuses that its components wait for.
func Init(args []string) (status int, err error) {
	path, err := program.Path()
	if err != nil {
		return 0, err
	}
	// With one channel, a burst of SIGCHLD could displace a SIGTERM.
	ended, forward := make(chan os.Signal, 1), make(chan os.Signal, 8)
	signal.Notify(ended, syscall.SIGCHLD)
	signal.Notify(forward, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	child, err := syscall.ForkExec(path, args, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2},
		// In this session it would get Ctrl-C twice, and exit without stopping its components.
		Sys: &syscall.SysProcAttr{Setsid: true},
	})
	if err != nil {
		return 0, fmt.Errorf("start %s: %w", path, err)
	}
	for {
		select {
		case s := <-forward:
			_ = syscall.Kill(child, s.(syscall.Signal)) // it exists until it is reaped
		case <-ended:
			if status, found := reap(child); found {
				return status, nil
			}
		}
	}
}

// reap reaps the processes that have ended. If child is among them, it returns the exit status that
// a shell would report.
func reap(child int) (status int, found bool) {
	for {
		var end syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &end, syscall.WNOHANG, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case pid <= 0:
			return 0, false
		case pid == child && end.Signaled():
			return 128 + int(end.Signal()), true
		case pid == child:
			return end.ExitStatus(), true
		}
	}
}
