package shim

import (
	"os"
	"os/exec"
	"slices"
	"strconv"

	runc "github.com/containerd/go-runc"
)

const (
	shell = "/bin/sh"
	// scoreScript sets the OOM score $1, and becomes the command in the other arguments. The kernel can refuse a
	// lower score, and the command then runs with that of the shim.
	scoreScript = `{ echo "$1" >/proc/self/oom_score_adj; } 2>/dev/null; shift; exec "$@"`
)

// scoringMonitor starts the runtimes for upstream, and gives a command in a container the OOM score of that container.
// The runtime itself gets the score before it runs, so no child of the command can be faster.
//
// Upstream (crun 1.21): a command inherits the score of the shim, so the kernel would kill every pod before it. Remove
// this when crun applies oomScoreAdj to commands. TestNewInstallationUsesCrun fails without it.
type scoringMonitor struct {
	runc.ProcessMonitor
	containers *containers
}

// Start starts a runtime.
func (m scoringMonitor) Start(cmd *exec.Cmd) (chan runc.Exit, error) {
	return m.start(cmd, m.ProcessMonitor.Start)
}

// StartLocked starts a runtime from a locked thread.
func (m scoringMonitor) StartLocked(cmd *exec.Cmd) (chan runc.Exit, error) {
	return m.start(cmd, m.ProcessMonitor.StartLocked)
}

func (m scoringMonitor) start(cmd *exec.Cmd, start func(*exec.Cmd) (chan runc.Exit, error)) (chan runc.Exit, error) {
	score := m.scoreFor(cmd.Args)
	if score == nil || !exists(cmd.Path) || !exists(shell) { // the error about a missing runtime stays the same
		return start(cmd)
	}
	args := cmd.Args
	defer func() { cmd.Args = args }() // errors name the runtime
	cmd.Args = slices.Concat([]string{"sh", "-c", scoreScript, "sh", strconv.Itoa(*score), cmd.Path}, args[1:])
	cmd.Path = shell
	return start(cmd)
}

// scoreFor returns the score for the arguments of a runtime that starts a command and may not set it, otherwise nil.
func (m scoringMonitor) scoreFor(args []string) *int {
	c := m.containers.get(args[len(args)-1])
	if c == nil || !isRemovable(c.options) || !slices.Contains(args, "exec") {
		return nil
	}
	b, err := readBundle(c.bundle)
	if err != nil || b.spec.Process == nil {
		return nil
	}
	return b.spec.Process.OOMScoreAdj
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
