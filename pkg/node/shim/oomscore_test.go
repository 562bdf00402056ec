package shim

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/containerd/containerd/api/types/runc/options"
	runc "github.com/containerd/go-runc"
)

func TestCommandOfCrunHasTheScoreOfItsContainerFromItsStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, specFile), []byte(`{"process": {"oomScoreAdj": 987}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	m := scoringMonitor{ProcessMonitor: runc.Monitor, containers: &containers{}}
	m.containers.add("of-crun", dir, &options.Options{BinaryName: "/usr/bin/crun"}, os.Getpid())
	m.containers.add("of-runc", dir, &options.Options{BinaryName: "runc"}, os.Getpid())
	for args, want := range map[string]bool{"exec of-crun": true, "delete of-crun": false, "exec of-runc": false} {
		var out strings.Builder
		cmd := exec.Command("sh", append([]string{"-c", "cat /proc/self/oom_score_adj", "runtime"}, strings.Fields(args)...)...)
		cmd.Stdout = &out
		exit, err := m.Start(cmd)
		if err != nil {
			t.Fatal(err)
		}
		if status, err := m.Wait(cmd, exit); status != 0 || err != nil || (out.String() == "987\n") != want {
			t.Errorf("%s: the score is %q, status %d, %v", args, out.String(), status, err)
		}
	}
}
