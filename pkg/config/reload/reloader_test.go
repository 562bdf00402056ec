package reload

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// fixture is a Reloader with an applier for the log level and one for labels, which can fail.
type fixture struct {
	*Reloader
	t    *testing.T
	path string

	mu       sync.Mutex
	levels   []string
	labels   []string
	fail     error
	checkErr error
	restarts int
}

func (x *fixture) record(list *[]string, text string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	*list = append(*list, text)
}

// newReloader returns a Reloader like a start of kelp.
func (x *fixture) newReloader() *Reloader {
	x.t.Helper()
	load := func(replacement *config.Text) (config.Config, config.Origins, error) {
		return config.Load(config.LoadOptions{File: x.path, Replacement: replacement, Env: []string{"KELP_SNAPSHOT_NAME=by-env"}})
	}
	running, origins, err := load(nil)
	if err != nil {
		x.t.Fatal(err)
	}
	return New(Options{
		Source: Source{File: x.path, Load: load, Origins: origins}, Running: running,
		Appliers: []Applier{
			{"log", []string{"log.level"}, func(_ context.Context, c config.Config) error {
				x.record(&x.levels, string(c.Log.Level))
				return nil
			}},
			{"labels", []string{"node.labels"}, func(_ context.Context, c config.Config) error {
				x.record(&x.labels, fmt.Sprint(c.Node.Labels))
				x.mu.Lock()
				defer x.mu.Unlock()
				return x.fail
			}},
		},
		Check: func(context.Context, config.Config) error { return x.checkErr },
		Restart: func() {
			x.mu.Lock()
			defer x.mu.Unlock()
			x.restarts++
		},
	})
}

// write replaces the file in one step, because a running Reloader would apply an empty file.
func (x *fixture) write(text string) {
	x.t.Helper()
	if err := atomicfile.Write(x.path, []byte(text), 0o600); err != nil {
		x.t.Fatal(err)
	}
}

func (x *fixture) run() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- x.Run(ctx) }()
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := <-done; err != nil {
			x.t.Errorf("run: %v", err)
		}
	}
	x.t.Cleanup(stop)
	return stop
}

func (x *fixture) eventually(what string, reached func(State) bool) {
	x.t.Helper()
	if err := poll.Until(x.t.Context(), 10*time.Second, func(context.Context) error {
		if s := x.State(); !reached(s) {
			return fmt.Errorf("state %+v", s)
		}
		return nil
	}); err != nil {
		x.t.Fatalf("%s: %v", what, err)
	}
}

func newFixture(t *testing.T, text string) *fixture {
	x := &fixture{t: t, path: filepath.Join(t.TempDir(), "config.yaml")}
	x.write(text)
	x.Reloader = x.newReloader()
	return x
}

func TestLiveSettingsAreAppliedAndOthersReported(t *testing.T) {
	t.Parallel()
	x := newFixture(t, "log-level: info\n")
	x.run()
	x.write("log-level: warn\nnode-label: [a=1]\ndebug: true\n")
	x.eventually("live settings are applied", func(s State) bool { return len(s.Applied) == 2 && len(s.NeedsRestart) == 1 })
	if line := x.StatusMessage(); line != "needs restart: debug" {
		t.Errorf("status message %q", line)
	}
	x.write("log-level: warn\nnode-label: [a=1]\n")
	x.eventually("no restart is needed", func(s State) bool { return len(s.NeedsRestart) == 0 })
	if line := x.StatusMessage(); line != "" {
		t.Errorf("status message %q", line)
	}
	// A drop-in in a new directory.
	if err := os.MkdirAll(x.path+".d", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := atomicfile.Write(x.path+".d/a.yaml", []byte("log-level: error\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	x.eventually("the drop-in is applied", func(s State) bool { return len(s.Applied) == 1 && s.Applied[0].New == "error" })
	x.mu.Lock()
	defer x.mu.Unlock()
	if got := fmt.Sprint(x.levels, x.labels); got != "[warn error] [[a=1]]" {
		t.Errorf("the appliers were called with %s", got)
	}
}

func TestInvalidConfigurationIsIgnored(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ text, want string }{
		"a typo":              {"log-levle: warn\nnode-label: [a=1]\n", `config.yaml:1: unknown key "log-levle"`},
		"a fixed setting":     {"node-label: [a=1]\ncluster-domain: other.local\n", `network.clusterDomain cannot be changed from "cluster.local" to "other.local"`},
		"an invalid argument": {"kubelet-arg: [x=1]\nnode-label: [a=1]\n", "kubelet has no x"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newFixture(t, "")
			if name == "an invalid argument" {
				x.checkErr = errors.New("kubelet has no x")
			}
			x.run()
			x.write(c.text)
			x.eventually("the error is reported", func(s State) bool { return strings.Contains(s.Problem, c.want) })
			if line := x.StatusMessage(); !strings.HasPrefix(line, "invalid, ignored: ") {
				t.Errorf("status message %q", line)
			}
			if _, err := x.Diff(t.Context(), nil); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("diff returns %v", err)
			}
			if _, err := x.Apply(t.Context(), config.Text{Name: "new.yaml", Data: []byte(c.text)}, 0); err == nil || content(t, x.file.previousPath()) != "-" {
				t.Errorf("the file was replaced: %v", err)
			}
			x.write("")
			x.eventually("the configuration is valid again", func(s State) bool { return s.Problem == "" })
			if x.labels != nil {
				t.Errorf("labels were applied: %v", x.labels)
			}
		})
	}
}

func TestFailedApplierIsRetried(t *testing.T) {
	t.Parallel()
	x := newFixture(t, "")
	x.fail = errors.New("API server unreachable")
	x.run()
	x.write("node-label: [a=1]\n")
	x.eventually("the failure is reported", func(s State) bool { return s.Failed["labels"] == "API server unreachable" })
	if line := x.StatusMessage(); line != "not applied to labels: API server unreachable" {
		t.Errorf("status message %q", line)
	}
	x.mu.Lock()
	x.fail = nil
	x.mu.Unlock()
	x.changed.Send()
	x.eventually("the retry succeeds", func(s State) bool { return len(s.Failed) == 0 })
}

// A change that needs a restart may fix a component that failed.
func TestRestartNowAppliesChanges(t *testing.T) {
	t.Parallel()
	for _, now := range []bool{false, true} {
		restarts := 0
		r := New(Options{RestartNow: func() bool { return now }, Restart: func() { restarts++ }})
		desired := config.Default()
		desired.Kubelet.ProtectKernelDefaults = !r.running.Kubelet.ProtectKernelDefaults
		for range 2 { // the second call has no new changes
			r.apply(t.Context(), desired, config.Origins{})
		}
		if want := map[bool]int{true: 1}[now]; restarts != want {
			t.Errorf("with RestartNow %t: %d restarts, want %d", now, restarts, want)
		}
	}
}

func TestDiffComparesWithRunningConfiguration(t *testing.T) {
	t.Parallel()
	x := newFixture(t, "debug: true\n")
	x.run()
	changes, err := x.Diff(t.Context(), &config.Text{Name: "new.yaml", Data: []byte("snapshot-name: by-file\nnode-label: [a=1]\n")})
	if got := fmt.Sprint(config.Settings(changes)); err != nil || got != "[debug node.labels]" {
		t.Errorf("changes %s, %v; environment variables override the file", got, err)
	}
	if changes, err = x.Diff(t.Context(), nil); err != nil || len(changes) != 0 {
		t.Errorf("changes %v, %v without a change of the file", changes, err)
	}
}

func TestConfirmationPeriod(t *testing.T) {
	t.Parallel()
	x := newFixture(t, "log-level: info\n")
	x.run()
	text := config.Text{Name: "new.yaml", Data: []byte("log-level: warn\n")}
	for _, bad := range []time.Duration{time.Second, 48 * time.Hour, -time.Minute} {
		if _, err := x.Apply(t.Context(), text, bad); err == nil {
			t.Errorf("a confirmation period of %s was accepted", bad)
		}
	}
	s, err := x.Apply(t.Context(), text, time.Hour)
	if err != nil || s.RevertAt == nil || len(s.Applied) != 1 || content(t, x.path) != "log-level: warn\n" {
		t.Fatalf("%+v, %v", s, err)
	}
	if line := x.StatusMessage(); !strings.HasPrefix(line, "reverts in ") {
		t.Errorf("status message %q", line)
	}
	if _, err := x.Apply(t.Context(), text, 0); err == nil || !strings.Contains(err.Error(), "not confirmed") {
		t.Errorf("applied before the last change was confirmed: %v", err)
	}
	if err := x.Confirm(t.Context()); err != nil || x.State().RevertAt != nil {
		t.Errorf("confirm: %v, %+v", err, x.State())
	}
	if err := x.Confirm(t.Context()); err == nil {
		t.Error("confirmed twice")
	}
	if _, err := x.Apply(t.Context(), config.Text{Data: []byte("log-level: error\n")}, time.Hour); err != nil {
		t.Fatal(err)
	}
	x.expire()
	x.eventually("the change is reverted", func(s State) bool { return s.RevertAt == nil && len(s.Applied) == 1 && s.Applied[0].New == "warn" })
	if content(t, x.path) != "log-level: warn\n" || content(t, x.file.revertedPath()) != "log-level: error\n" || x.restarts != 0 {
		t.Errorf("file %q, %d restarts", content(t, x.path), x.restarts)
	}
}

// expire ends the confirmation period now.
func (x *fixture) expire() {
	x.t.Helper()
	p, _, err := x.file.pending()
	if err != nil {
		x.t.Fatal(err)
	}
	p.Until = time.Now()
	if err := atomicfile.WriteJSON(x.file.pendingPath(), p); err != nil {
		x.t.Fatal(err)
	}
	x.changed.Send()
}

// A process that started with the unconfirmed file restarts after the revert if a setting needs it.
func TestConfirmationPeriodSurvivesRestart(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		text     string
		restarts int
	}{"needs one": {"debug: true\n", 1}, "needs none": {"log-level: warn\n", 0}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newFixture(t, "")
			stop := x.run()
			if _, err := x.Apply(t.Context(), config.Text{Data: []byte(c.text)}, time.Hour); err != nil {
				t.Fatal(err)
			}
			stop()
			if reverted, err := RevertExpired(x.path, time.Now()); reverted != "" || err != nil {
				t.Fatalf("reverted too early: %s, %v", reverted, err)
			}
			x.Reloader = x.newReloader()
			x.run()
			x.eventually("the change is still pending", func(s State) bool { return s.RevertAt != nil })
			x.expire()
			x.eventually("the change is reverted", func(s State) bool { return s.RevertAt == nil })
			if err := x.do(t.Context(), func(context.Context) {}); err != nil { // after the revert
				t.Fatal(err)
			}
			if x.restarts != c.restarts || content(t, x.path) != "" {
				t.Errorf("%d restarts, want %d; the file contains %q", x.restarts, c.restarts, content(t, x.path))
			}
		})
	}
}

func TestRequestsFailWhileStopped(t *testing.T) {
	t.Parallel()
	x := newFixture(t, "")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := x.Diff(ctx, nil); err == nil {
		t.Error("a Reloader that is not running returned a result")
	}
}
