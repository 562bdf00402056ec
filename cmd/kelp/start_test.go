package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"k8s.io/kubectl/pkg/util/i18n"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/addons/manifests"
)

const (
	reportVariable = "KELP_TEST_REPORT_START"
	mainVariable   = "KELP_TEST_RUN_MAIN"
)

// TestMain lets a child be kelp, or print what the initialization of all packages has done.
func TestMain(m *testing.M) {
	if os.Getenv(mainVariable) != "" {
		main()
		return
	}
	if os.Getenv(reportVariable) == "" {
		os.Exit(m.Run())
	}
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	fmt.Println(stats.NumGC, debug.SetGCPercent(100), i18n.T("Run a particular image on the cluster"))
}

// start is the initialization of a command.
type start struct {
	collections, target int
	firstWord           string // of a text of kubectl
	trace               string
}

func startOf(t *testing.T, command string, env ...string) (s start) {
	t.Helper()
	var trace strings.Builder
	cmd := exec.CommandContext(t.Context(), os.Args[0], command)
	cmd.Env, cmd.Stderr = append(env, reportVariable+"=1", "GODEBUG=inittrace=1"), &trace
	out, err := cmd.Output()
	if err == nil {
		_, err = fmt.Sscan(string(out), &s.collections, &s.target, &s.firstWord)
	}
	if err != nil {
		t.Fatalf("%s printed %q: %v", command, out, err)
	}
	s.trace = trace.String()
	return s
}

func TestCommandsStartWithoutNeedlessWork(t *testing.T) {
	t.Parallel()
	s := startOf(t, "kubectl")
	if s.collections > 1 { // the first 4 MB are in use before any package can call runtime/debug
		t.Errorf("the initialization has had %d garbage collections", s.collections)
	}
	if first := regexp.MustCompile(`init \S*(cli/english|kubectl/pkg/cmd/\S*) `).FindString(s.trace); !strings.Contains(first, "english") {
		t.Errorf("kubectl can load its translation before kelp prevents that: the first step is %q", first)
	}
	if word := startOf(t, "kubectl", "LANG=de_DE.UTF-8").firstWord; word == s.firstWord {
		t.Errorf("a German text begins with %q", word)
	}
	for _, command := range []string{"server", "agent", release.Command, manifests.ParseCommand} {
		if target := startOf(t, command).target; target != 100 {
			t.Errorf("%s starts with the target %d for garbage collections", command, target)
		}
	}
}

func TestWaitingCommandReturnsItsGarbage(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
	defer stop()
	cmd := exec.CommandContext(ctx, os.Args[0], "kubectl", "label", "--local", "--filename=-", "tier=web")
	cmd.Env = []string{mainVariable + "=1", "GODEBUG=gctrace=1", "KUBECONFIG=" + os.DevNull}
	if _, err := cmd.StdinPipe(); err != nil { // the command waits for this input
		t.Fatal(err)
	}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var trace strings.Builder
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		fmt.Fprintln(&trace, lines.Text())
		if strings.HasSuffix(lines.Text(), "(forced)") { // Go's mark for a collection that a program asks for
			stop()
		}
	}
	if err := cmd.Wait(); !strings.Contains(trace.String(), "(forced)") {
		t.Errorf("the command ended with %v, and has not returned its garbage:\n%s", err, &trace)
	}
}
