//go:build e2e

package hosts

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestHostsEndWithKilledRun(t *testing.T) {
	const inRun = "KELP_TEST_KILLED_RUN"
	if os.Getenv(inRun) != "" {
		l := openLab(t)
		boot(t, l, Spec{Name: "a"})
		fmt.Println(l.Dir)
		_, _ = io.Copy(io.Discard, os.Stdin) // until it is killed
		return
	}
	run := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^"+t.Name()+"$")
	run.Env = append(os.Environ(), inRun+"=1")
	run.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if _, err := run.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := run.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	dir := strings.TrimSpace(line)
	if err != nil || !filepath.IsAbs(dir) {
		t.Fatalf("the run printed %q, want the directory of its lab: %v", line, err)
	}
	if err := syscall.Kill(-run.Process.Pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	_ = run.Wait() // reports the signal
	Eventually(t, 2*time.Minute, "the lab is removed", func(context.Context) error {
		if left := leftovers(t, "kelp-"+filepath.Base(dir), dir); len(left) > 0 {
			return fmt.Errorf("left behind: %v", left)
		}
		return nil
	})
}
