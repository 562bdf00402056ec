package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// rounds is the number of runs of which a figure is the median.
const rounds = 3

// runtimeName is the runtime that a new installation without settings must use.
type runtimeName string

const (
	runc runtimeName = "runc"
	crun runtimeName = "crun" // is installed on the host before the first start
)

// reading is one figure of one run.
type reading struct {
	row   string
	value float64
}

// targetRun measures a new server once. It returns the same rows each time.
type targetRun func(*subject, context.Context, runtimeName) ([]reading, error)

// Runs are the figures of one row, for this build and for the earlier release.
type Runs struct {
	Row     string      `json:"row"`
	Runtime runtimeName `json:"runtime"` // of this build; the release always uses runc
	Kelp    []float64   `json:"kelp"`
	Release []float64   `json:"release"`
}

func (b *bench) targetReboot(ctx context.Context, report *Report) (err error) {
	report.RebootTargets, err = b.alternate(ctx, report.Release, (*subject).readReboot, crun, runc)
	if err != nil {
		return err
	}
	return report.publishTargets()
}

func (b *bench) targetIdle(ctx context.Context, report *Report) (err error) {
	report.IdleTargets, err = b.alternate(ctx, report.Release, (*subject).readIdle, crun)
	if err != nil {
		return err
	}
	return report.publishTargets()
}

// alternate runs this build with each runtime and then the release, several times, so that a change of the
// machine's speed affects all. All runtimes are compared with the same runs of the release.
func (b *bench) alternate(ctx context.Context, release string, read targetRun, runtimes ...runtimeName) ([]Runs, error) {
	earlier, err := b.withRelease(ctx, release)
	if err != nil {
		return nil, err
	}
	var rows []Runs
	for range rounds {
		now := make([][]reading, len(runtimes))
		for i, runtime := range runtimes {
			if now[i], err = b.readNewServer(ctx, read, runtime); err != nil {
				return nil, fmt.Errorf("this build with %s: %w", runtime, err)
			}
		}
		then, err := earlier.readNewServer(ctx, read, runc)
		if err != nil {
			return nil, fmt.Errorf("release %s: %w", release, err)
		}
		rows = withRound(rows, runtimes, now, then)
		fmt.Fprintln(os.Stderr, targetsTable(release, rows))
	}
	return rows, nil
}

// withRound adds the readings of one round to the rows. now contains those of each runtime.
func withRound(rows []Runs, runtimes []runtimeName, now [][]reading, then []reading) []Runs {
	next := 0
	for row, ofRelease := range then {
		for i, runtime := range runtimes {
			if next == len(rows) {
				rows = append(rows, Runs{Row: ofRelease.row, Runtime: runtime})
			}
			rows[next].Kelp = append(rows[next].Kelp, now[i][row].value)
			rows[next].Release = append(rows[next].Release, ofRelease.value)
			next++
		}
	}
	return rows
}

func (b *bench) readNewServer(ctx context.Context, read targetRun, runtime runtimeName) (list []reading, err error) {
	err = b.on(ctx, hosts.Spec{Name: "target"}, "", func(m *subject) (err error) {
		if runtime == crun {
			if err := m.host.InstallCrun(ctx); err != nil {
				return err
			}
		}
		// The first sync of kelp must not wait for the files of the installation.
		if _, err := m.host.Shell(ctx, flushDisk); err != nil {
			return err
		}
		list, err = read(m, ctx, runtime)
		return err
	})
	return list, err
}

func medianOf(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func withRange(values []float64) string {
	return fmt.Sprintf("%.1f (%.1f to %.1f)", medianOf(values), slices.Min(values), slices.Max(values))
}

func targetsTable(release string, rows []Runs) string {
	var text strings.Builder
	fmt.Fprintf(&text, "| median (range) | runtime | kelp | %s with runc | ratio |\n|---|---|---|---|---|\n", release)
	for _, row := range rows {
		ratio := medianOf(row.Kelp) / medianOf(row.Release)
		fmt.Fprintf(&text, "| %s | %s | %s | %s | %.2f |\n", row.Row, row.Runtime, withRange(row.Kelp), withRange(row.Release), ratio)
	}
	return text.String()
}

// publishTargets publishes the table when both of its parts were measured.
func (r Report) publishTargets() error {
	if len(r.RebootTargets) == 0 || len(r.IdleTargets) == 0 {
		return nil
	}
	return r.publish("targets", targetsTable(r.Release, slices.Concat(r.RebootTargets, r.IdleTargets)))
}
