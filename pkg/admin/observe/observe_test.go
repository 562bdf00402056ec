package observe

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/initsystem"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/process/lastexit"
)

func TestUnitHasOnlyTheExitOfItsLastProcess(t *testing.T) {
	t.Parallel()
	last, previous := lastexit.Run{PID: 7, Problem: health.Problem{Cause: "b"}}, lastexit.Run{PID: 6, Problem: health.Problem{Cause: "a"}}
	for pid, exits := range map[string][2]health.Problem{"7": {last.Problem, previous.Problem}, "0": {last.Problem, previous.Problem}, "8": {{}, last.Problem}} {
		shown := initsystem.Unit{ActiveState: "failed", UnitFileState: "enabled", Result: "exit-code", NRestarts: "3", MainPID: "0", ExecMainPID: pid}
		want := Unit{Name: "kelp", Active: "failed", Enabled: true, Result: "exit-code", Restarts: "3", Exit: exits[0], Before: exits[1]}
		if got := newUnit("kelp", shown, last, previous); got != want {
			t.Errorf("process %s: got %+v, want %+v", pid, got, want)
		}
	}
}

// A disk that is slow for a moment must not look like a datastore that does not respond.
func TestOneSlowReadIsNotAnError(t *testing.T) {
	t.Parallel()
	timeout := errors.New("timed out")
	for name, c := range map[string]struct {
		failures int // of slow reads, before others succeed
		slow     bool
	}{
		"healthy": {}, "a slow moment": {failures: 1, slow: true}, "stopped": {failures: 100}, "hanging": {failures: 100, slow: true},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 5*SlowRead)
		tries := 0
		reads, err := measureReads(ctx, func(ctx context.Context) error {
			if tries++; tries > c.failures {
				return nil
			}
			if c.slow {
				poll.Pause(ctx, SlowRead+SlowRead/10)
			}
			return timeout
		})
		cancel()
		if wantErr := c.failures > 1; (err != nil) != wantErr {
			t.Errorf("%s: %v", name, err)
		}
		if c.failures == 1 && (len(reads) != readCount || Slowest(reads) < SlowRead) {
			t.Errorf("%s: reads took %v", name, reads)
		}
	}
}

func TestFailedChecks(t *testing.T) {
	t.Parallel()
	got := failedChecks("[+]ping ok\n[-]etcd failed: reason withheld\n[+]log ok\n[-]shutdown failed: x\nreadyz check failed\n")
	if strings.Join(got, " ") != "etcd shutdown" {
		t.Errorf("got %q", got)
	}
}

func TestQuantile(t *testing.T) {
	t.Parallel()
	m, err := parseMetrics(strings.NewReader(`# HELP x y
# TYPE x histogram
x_bucket{le="0.001"} 50
x_bucket{le="0.002"} 98
x_bucket{le="0.004"} 100
x_bucket{le="+Inf"} 100
x_sum 0.12
x_count 100
# TYPE rtt histogram
rtt_bucket{To="a",le="0.1"} 5e+06
rtt_bucket{To="a",le="+Inf"} 5e+06
rtt_count{To="a"} 5e+06
rtt_bucket{To="b",le="0.1"} 1e+06
rtt_bucket{To="b",le="+Inf"} 5e+06
rtt_count{To="b"} 5e+06
# TYPE empty histogram
empty_bucket{le="1"} 0
empty_bucket{le="+Inf"} 0
empty_count 0
`))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		q    float64
		want time.Duration
	}{
		"x": {0.99, 4 * time.Millisecond}, "rtt": {0.99, 100 * time.Millisecond}, "empty": {0.5, 0}, "missing": {0.5, 0},
	} {
		if got := m.quantile(name, c.q); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	if got := m.quantile("x", 0.5); got != time.Millisecond {
		t.Errorf("the median is %s", got)
	}
}

// Packages install the units of both roles, install.sh only one.
func TestChooseUnit(t *testing.T) {
	t.Parallel()
	server, agent := Unit{Name: "kelp", Active: "inactive"}, Unit{Name: "kelp-agent", Active: "inactive"}
	enabled := func(u Unit) Unit { u.Enabled = true; return u }
	state := func(u Unit, active string) Unit { u.Active = active; return u }
	for name, c := range map[string]struct {
		found      []Unit
		role, want string
	}{
		"none":                           {nil, "kelp", ""},
		"one":                            {[]Unit{server}, "kelp-agent", "kelp"},
		"both, never started":            {[]Unit{server, agent}, "kelp-agent", "kelp-agent"},
		"both, one starts with the host": {[]Unit{enabled(server), agent}, "kelp-agent", "kelp"},
		"both, one runs":                 {[]Unit{enabled(server), state(agent, "active")}, "kelp", "kelp-agent"},
		"both, one has failed":           {[]Unit{server, state(agent, "failed")}, "kelp", "kelp-agent"},
	} {
		if got := chooseUnit(c.found, c.role); got.Name != c.want {
			t.Errorf("%s: %q, want %q", name, got.Name, c.want)
		}
	}
}

func TestPressureOfTheUnitCounts(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if p := observePressure(root); p != nil {
		t.Errorf("without files: %+v", p)
	}
	for file, percent := range map[string]float64{"proc/pressure/cpu": 3, "proc/pressure/io": 1.5, "sys/fs/cgroup/system.slice/kelp.service/cpu.pressure": 88} {
		file = filepath.Join(root, file)
		text := fmt.Appendf(nil, "some avg10=%.2f avg60=0.00 avg300=0.00 total=1\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=0\n", percent)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, text, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if p := observePressure(root); p == nil || *p != (Pressure{CPU: 88, IO: 1.5}) {
		t.Errorf("got %+v", p)
	}
}
