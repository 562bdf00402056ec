package container

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// TestMain also plays the init process, and its child, which runs a script.
func TestMain(m *testing.M) {
	switch os.Args[0] {
	case "init":
		// It inherits orphans like process 1, without root.
		if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
			panic(err)
		}
		status, err := Init([]string{"child", os.Args[1]})
		if err != nil {
			panic(err)
		}
		os.Exit(status)
	case "child":
		panic(syscall.Exec("/bin/sh", []string{"sh", "-c", os.Args[1]}, os.Environ()))
	}
	m.Run()
}

// startInit runs a script below Init, and returns its first line. Its input stays open.
func startInit(t *testing.T, script string) (*exec.Cmd, string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", script)
	cmd.Args[0] = "init"
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return cmd, strings.TrimSpace(line)
}

func TestInitForwardsSignalsAndReturnsStatusOfChild(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]int{
		"trap 'exit 0' TERM; echo; while :; do :; done": 0,
		"trap 'exit 7' TERM; echo; while :; do :; done": 7,
		"echo; read line": 143,
	} {
		cmd, _ := startInit(t, script)
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); cmd.ProcessState.ExitCode() != want {
			t.Errorf("%s: init ended with %v, want status %d", script, err, want)
		}
	}
}

func TestInitReapsOrphansAndKeepsRunning(t *testing.T) {
	t.Parallel()
	cmd, orphans := startInit(t, `all=$(for i in 1 2 3; do tail -f /dev/null >/dev/null & echo $!; done); kill $all; echo $all; read line`)
	for pid := range strings.FieldsSeq(orphans) {
		if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
			if stat, err := os.ReadFile("/proc/" + pid + "/stat"); err == nil {
				return fmt.Errorf("the orphan still exists: %s", stat)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	if err := cmd.Process.Signal(syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 128+int(syscall.SIGUSR1) {
		t.Errorf("init ended with %v, want the status of its child", err)
	}
}

func TestOnlyDaemonsAsProcess1NeedInit(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]bool{"kelp server --debug": true, "kelp agent": true, "kelp status": false, "kelp": false} {
		if got := NeedsInit(1, strings.Fields(command)); got != want {
			t.Errorf("%s as process 1: got %t, want %t", command, got, want)
		}
		if NeedsInit(2, strings.Fields(command)) {
			t.Errorf("%s needs an init as process 2", command)
		}
	}
}
