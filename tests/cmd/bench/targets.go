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

// reading is one figure of one run.
type reading struct {
	row   string
	value float64
}

// targetRun measures a new server once. It returns the same rows each time.
type targetRun func(*subject, context.Context) ([]reading, error)

// Runs are the figures of one row, for this build and for what it is compared with.
type Runs struct {
	Row     string    `json:"row"`
	Against string    `json:"against"`
	Kelp    []float64 `json:"kelp"`
	Other   []float64 `json:"other"`
}

// Targets are the rows of each part of the table.
type Targets struct {
	Reboot []Runs `json:"reboot,omitempty"`
	Idle   []Runs `json:"idle,omitempty"`
	Daily  []Runs `json:"daily,omitempty"`
	Backup []Runs `json:"backup,omitempty"`
}

func (b *bench) targetReboot(ctx context.Context, report *Report) error {
	return b.alternate(ctx, report, &report.Targets.Reboot, (*subject).readReboot)
}

func (b *bench) targetIdle(ctx context.Context, report *Report) error {
	return b.alternate(ctx, report, &report.Targets.Idle, (*subject).readIdle)
}

func (b *bench) targetDaily(ctx context.Context, report *Report) error {
	return b.alternate(ctx, report, &report.Targets.Daily, (*subject).readDaily)
}

// alternate runs this build and then the release, several times, so that a change of the machine's speed affects both.
func (b *bench) alternate(ctx context.Context, report *Report, rows *[]Runs, read targetRun) error {
	earlier, err := b.withRelease(ctx, report.Release)
	if err != nil {
		return err
	}
	*rows = nil
	for range rounds {
		now, err := b.readNewServer(ctx, read)
		if err != nil {
			return fmt.Errorf("this build: %w", err)
		}
		then, err := earlier.readNewServer(ctx, read)
		if err != nil {
			return fmt.Errorf("release %s: %w", report.Release, err)
		}
		*rows = withRound(*rows, report.Release, now, then)
		fmt.Fprintln(os.Stderr, targetsTable(*rows))
	}
	return report.publishTargets()
}

// withRound adds the readings of one round to the rows.
func withRound(rows []Runs, against string, now, other []reading) []Runs {
	for i, r := range now {
		if i == len(rows) {
			rows = append(rows, Runs{Row: r.row, Against: against})
		}
		rows[i].Kelp = append(rows[i].Kelp, r.value)
		rows[i].Other = append(rows[i].Other, other[i].value)
	}
	return rows
}

// readNewServer installs crun before the first start, so that each build uses it.
func (b *bench) readNewServer(ctx context.Context, read targetRun) (list []reading, err error) {
	err = b.on(ctx, hosts.Spec{Name: "target"}, "", func(m *subject) (err error) {
		if err := m.host.InstallCrun(ctx); err != nil {
			return err
		}
		// The first sync of kelp must not wait for the files of the installation.
		if _, err := m.host.Shell(ctx, flushDisk); err != nil {
			return err
		}
		list, err = read(m, ctx)
		return err
	})
	return list, err
}

func medianOf(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func withRange(values []float64) string {
	return fmt.Sprintf("%.1f (%.1f to %.1f)", medianOf(values), slices.Min(values), slices.Max(values))
}

func targetsTable(rows []Runs) string {
	var text strings.Builder
	text.WriteString("| median (range) | kelp | against | its figure | ratio |\n|---|---|---|---|---|\n")
	for _, row := range rows {
		ratio := medianOf(row.Kelp) / medianOf(row.Other)
		fmt.Fprintf(&text, "| %s | %s | %s | %s | %.2f |\n", row.Row, withRange(row.Kelp), row.Against, withRange(row.Other), ratio)
	}
	return text.String()
}

// publishTargets publishes the table when all its parts were measured.
func (r Report) publishTargets() error {
	all := [][]Runs{r.Targets.Reboot, r.Targets.Idle, r.Targets.Daily, r.Targets.Backup}
	if slices.ContainsFunc(all, func(rows []Runs) bool { return len(rows) == 0 }) {
		return nil
	}
	return r.publish("targets", targetsTable(slices.Concat(all...)))
}
