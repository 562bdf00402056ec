package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/tests/internal/results"
)

const targetParts = "target-reboot,target-start,target-pods,target-idle,target-standby,target-gateway"

// reading is one figure of one run.
type reading struct {
	row   string
	value float64
}

// targetMeasurements take one run each, on new hosts.
var targetMeasurements = map[string]func(*bench, context.Context) ([]reading, error){
	"target-reboot":  onNewServer((*subject).readReboot),
	"target-start":   onNewServer((*subject).readStart),
	"target-pods":    onNewServer((*subject).readPods),
	"target-idle":    onNewServer((*subject).readIdle),
	"target-gateway": onNewServer((*subject).readGateway),
	"target-standby": (*bench).readStandby,
}

// Runs are the figures of one row, for this build and for the earlier release.
type Runs struct {
	Row     string    `json:"row"`
	Kelp    []float64 `json:"kelp"`
	Release []float64 `json:"release"`
}

// target alternates between the two binaries, so that a change of the machine's speed affects both.
func (b *bench) target(ctx context.Context, part string, report *Report) error {
	earlier, err := b.withRelease(ctx, report.Release.Commit)
	if err != nil {
		return err
	}
	var rows []Runs
	for range rounds {
		now, err := targetMeasurements[part](b, ctx)
		if err != nil {
			return err
		}
		then, err := targetMeasurements[part](earlier, ctx)
		if err != nil {
			return fmt.Errorf("release %s: %w", report.Release.Commit, err)
		}
		for i, r := range now {
			if i == len(rows) {
				rows = append(rows, Runs{Row: r.row})
			}
			rows[i].Kelp = append(rows[i].Kelp, r.value)
			rows[i].Release = append(rows[i].Release, then[i].value)
			fmt.Fprintf(os.Stderr, "%s: %.1f against %.1f\n", r.row, r.value, then[i].value)
		}
	}
	report.Targets = append(report.Targets, rows...)
	return nil
}

func medianOf(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func withRange(values []float64) string {
	return fmt.Sprintf("%.1f (%.1f to %.1f)", medianOf(values), slices.Min(values), slices.Max(values))
}

func (r Report) targetsTable() string {
	var text strings.Builder
	fmt.Fprintf(&text, "| median (range) | kelp | %s | ratio |\n|---|---|---|---|\n", r.Release.Commit)
	for _, row := range r.Targets {
		fmt.Fprintf(&text, "| %s | %s | %s | %.2f |\n", row.Row, withRange(row.Kelp), withRange(row.Release), medianOf(row.Kelp)/medianOf(row.Release))
	}
	return text.String()
}

// writeTargets writes the table if it is complete.
func (r Report) writeTargets() error {
	if !r.has(targetParts, r.Steps) {
		return nil
	}
	return results.WriteSection(benchmarksPage, "make bench ONLY=targets", r.header()+r.targetsTable())
}
