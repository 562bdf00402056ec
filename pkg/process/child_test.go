package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"k8s.io/klog/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// asChild is the variable that selects what a copy of this test program does.
const asChild = "KELP_PROCESS_TEST"

// TestMain runs the tests, or the program of tests that need their own process.
func TestMain(m *testing.M) {
	switch os.Getenv(asChild) {
	case "":
		os.Exit(m.Run())
	case "reexec":
		_ = os.Setenv(asChild, "reexecuted")
		fmt.Println("process", os.Getpid())
		fmt.Println(Reexec())
	case "reexecuted":
		fmt.Println("process", os.Getpid())
	default:
		ctx, cancel := Setup(config.Log{Level: config.LogInfo, Format: config.LogText}, false)
		defer cancel()
		runAsChild(ctx, os.Getenv(asChild))
	}
}

// runAsChild waits until its context is done and prints the cause.
func runAsChild(ctx context.Context, as string) {
	switch as {
	case "fatal":
		go klog.Fatal("lost the lease")
	case "yield":
		fmt.Println(LowerPriority(), priorities())
		return
	case "limits":
		var limit syscall.Rlimit
		fmt.Println(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit), limit.Cur == limit.Max)
		return
	case "path":
		fmt.Println(os.Getenv("PATH"))
		return
	case "proxy":
		printProxies()
		return
	case "umask":
		fmt.Printf("%04o\n", syscall.Umask(0))
		return
	}
	fmt.Println("up")
	<-ctx.Done()
	if as == "stuck" {
		fmt.Println("stopping")
		select {}
	}
	fmt.Println("ended:", Cause(ctx))
	if as == "fatal" {
		fmt.Println("to stop:", Stopped(ctx))
		stopped := poll.Until(context.Background(), time.Minute, func(context.Context) error {
			if !Stopped(ctx) {
				return errors.New("no signal yet")
			}
			return nil
		})
		fmt.Println("to stop:", stopped)
	}
}

type started struct {
	*exec.Cmd
	err bytes.Buffer
}

// start returns the command for a copy of this program.
func start(t *testing.T, as string) *started {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	c := &started{Cmd: exec.CommandContext(ctx, os.Args[0])}
	c.Env = append(os.Environ(), asChild+"="+as)
	c.Stderr = &c.err
	return c
}

// reader starts the command and returns a function that reads the next line of its output.
func (c *started) reader(t *testing.T) func() string {
	t.Helper()
	pipe, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	return func() string {
		var line []byte
		for b := make([]byte, 1); ; {
			if _, err := pipe.Read(b); err != nil || b[0] == '\n' {
				return string(line)
			}
			line = append(line, b[0])
		}
	}
}

func TestSignalCancelsTheContext(t *testing.T) {
	t.Parallel()
	c := start(t, "wait")
	next := c.reader(t)
	next() // up
	_ = c.Process.Signal(syscall.SIGTERM)
	if got := next(); got != "ended: <nil>" {
		t.Errorf("got %q", got)
	}
	if err := c.Wait(); err != nil || !strings.Contains(c.err.String(), "received signal, stopping reason=terminated") {
		t.Errorf("%v: %s", err, &c.err)
	}
}

func TestSecondSignalExits(t *testing.T) {
	t.Parallel()
	c := start(t, "stuck")
	next := c.reader(t)
	next() // up
	_ = c.Process.Signal(syscall.SIGINT)
	next() // stopping
	_ = c.Process.Signal(syscall.SIGTERM)
	var exit *exec.ExitError
	if err := c.Wait(); !errors.As(err, &exit) || exit.ExitCode() != 1 {
		t.Errorf("%v: %s", err, &c.err)
	}
}

func TestKlogFatalCancelsTheContext(t *testing.T) {
	t.Parallel()
	c := start(t, "fatal")
	next := c.reader(t)
	next() // up
	if got := next(); !strings.HasPrefix(got, "ended: kubernetes: component requested process exit with status 255: lost the lease") {
		t.Errorf("got %q", got)
	}
	if got := next(); got != "to stop: false" {
		t.Errorf("before a signal: %q", got)
	}
	_ = c.Process.Signal(syscall.SIGTERM)
	if got := next(); got != "to stop: <nil>" {
		t.Errorf("after a signal: %q", got)
	}
	if err := c.Wait(); err != nil || !strings.Contains(c.err.String(), "lost the lease") {
		t.Errorf("%v: %s", err, &c.err)
	}
}

func TestSetupRaisesTheLimitOfOpenFiles(t *testing.T) {
	t.Parallel()
	c := start(t, "limits")
	c.Path, c.Args = "/bin/sh", []string{"sh", "-c", `ulimit -Sn 64 && exec "$0"`, os.Args[0]}
	if got := c.reader(t)(); got != "<nil> true" {
		t.Errorf("got %q: %s", got, &c.err)
	}
	_ = c.Wait()
}

func TestSetupReplacesARestrictiveUmask(t *testing.T) {
	t.Parallel()
	c := start(t, "umask")
	c.Path, c.Args = "/bin/sh", []string{"sh", "-c", `umask 0077 && exec "$0"`, os.Args[0]}
	if got := c.reader(t)(); got != "0022" {
		t.Errorf("the umask is %q: %s", got, &c.err)
	}
	_ = c.Wait()
}

func TestSetupCompletesPath(t *testing.T) {
	t.Parallel()
	c := start(t, "path")
	c.Env = append(c.Env, "PATH=/opt/bin:/usr/bin")
	if got, want := c.reader(t)(), "/opt/bin:/usr/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin:/bin"; got != want {
		t.Errorf("PATH is %s, want %s", got, want)
	}
	_ = c.Wait()
}

func TestReexecKeepsTheProcess(t *testing.T) {
	t.Parallel()
	c := start(t, "reexec")
	next := c.reader(t)
	if before, now := next(), next(); before != now || !strings.HasPrefix(now, "process ") {
		t.Errorf("%q, then %q", before, now)
	}
	if err := c.Wait(); err != nil {
		t.Error(err)
	}
}

// systemd listens on a notification socket and returns a function that reads the next notification.
// The watchdog limit is 20 ms.
func systemd(t *testing.T) func() string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notify")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", "20000")
	t.Setenv("WATCHDOG_PID", fmt.Sprint(os.Getpid()))
	if err := takeNotifySocket(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { notifySocket, watchdogLimit = "", 0 })
	return func() string {
		_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
		b := make([]byte, 4096)
		n, err := conn.Read(b)
		if err != nil {
			t.Fatal(err)
		}
		return string(b[:n])
	}
}

func TestNotify(t *testing.T) {
	next := systemd(t)
	for _, name := range []string{"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"} {
		if left, ok := os.LookupEnv(name); ok {
			t.Errorf("upstream components see %s=%q", name, left)
		}
		if !slices.ContainsFunc(notifyEnvironment(), func(v string) bool { return strings.HasPrefix(v, name+"=") }) {
			t.Errorf("the restarted process does not get %s", name)
		}
	}
	NotifyStatus("waiting for datastore (12 s)")
	NotifyReady()
	if a, b := next(), next(); a != "STATUS=waiting for datastore (12 s)" || b != "READY=1" {
		t.Errorf("got %q, %q", a, b)
	}
}

func TestWatchdogNotifiesWhileAlive(t *testing.T) {
	next := systemd(t)
	ctx, cancel := context.WithCancel(t.Context())
	asked := 0
	done := make(chan struct{})
	go func() {
		defer close(done)
		notifyAlive(ctx, func() bool { asked++; return asked > 2 })
	}()
	if got := next(); got != "WATCHDOG=1" {
		t.Errorf("got %q", got)
	}
	cancel()
	<-done
	if asked < 3 {
		t.Errorf("notified after %d checks, although the process was not alive", asked)
	}
}

func TestWatchdogCallsItsCheck(t *testing.T) {
	next := systemd(t)
	h := StartWatchdog()
	if got := next(); got != "WATCHDOG=1" { // there is no check yet
		t.Errorf("got %q", got)
	}
	asked := make(chan struct{})
	h.SetCheck(sync.OnceValue(func() bool { close(asked); return true }))
	<-asked
	h.Stop()
}
