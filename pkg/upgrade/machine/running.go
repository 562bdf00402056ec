package machine

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/initsystem"
	"github.com/kelp-project/kelp/pkg/internal/program"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// Running is the kelp process of this machine.
type Running struct {
	PID     int
	Version string
	Program string   // the path
	Role    string   // server or agent
	Args    []string // the flags after the role
	Env     []string // without the variables of systemd
	Unit    string   // the systemd service, empty if there is none
}

// FindRunning returns the process that serves the status socket. Its arguments and environment are
// read from the kernel, because they may not be in a file.
func FindRunning(ctx context.Context, socket string) (Running, error) {
	st, err := localapi.Ask(ctx, socket)
	if err != nil {
		return Running{}, err
	}
	r := Running{PID: st.PID, Version: st.Version}
	if r.Program, err = program.PathOf(r.PID); err != nil {
		return Running{}, err
	}
	args, err := readStrings(r.PID, "cmdline")
	if err != nil {
		return Running{}, err
	}
	if r.Env, err = readStrings(r.PID, "environ"); err != nil {
		return Running{}, err
	}
	r.Env = slices.DeleteFunc(r.Env, isSystemdVariable)
	if len(args) < 2 || args[1] != "server" && args[1] != "agent" {
		return Running{}, fmt.Errorf("process %d is neither kelp server nor kelp agent: %s", r.PID, strings.Join(args[:min(2, len(args))], " "))
	}
	r.Role, r.Args = args[1], args[2:]
	r.Unit = unitOf(ctx, r.PID)
	return r, nil
}

// isSystemdVariable reports whether systemd sets the variable for a single process.
func isSystemdVariable(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return slices.Contains([]string{"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES"}, name)
}

// readStrings returns the strings in a /proc file of a process.
func readStrings(pid int, file string) ([]string, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		return nil, fmt.Errorf("read process %d: %w", pid, err)
	}
	text = bytes.TrimSuffix(text, []byte{0})
	if len(text) == 0 {
		return nil, nil
	}
	return strings.Split(string(text), "\x00"), nil
}

// unitOf returns the systemd service with this main process, empty if there is none.
func unitOf(ctx context.Context, pid int) string {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(text)) {
		unit := path.Base(strings.TrimSpace(line))
		if !strings.HasSuffix(unit, ".service") {
			continue
		}
		state, err := initsystem.Show(ctx, unit)
		if err == nil && state.MainPID == strconv.Itoa(pid) {
			return unit
		}
	}
	return ""
}
