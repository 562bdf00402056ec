package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/results"
)

// The pages that contain results.
const (
	outagesPage    = "docs/grow.md"
	benchmarksPage = "docs/internals/benchmarks.md"
)

// options are the flags.
type options struct {
	systems, steps, nodes, output, release string
	changes                                int
	quick, resume                          bool
}

func main() {
	var o options
	flag.StringVar(&o.systems, "only", allSystems, "the systems or steps to measure")
	flag.StringVar(&o.nodes, "nodes", "", "measure one server with these numbers of fake nodes instead, such as "+scaleNodes)
	flag.IntVar(&o.changes, "changes", 0, fmt.Sprintf("measure single changes instead, among this many Ingresses, such as %d, and ten times as many", scaleChanges))
	flag.StringVar(&o.output, "o", ".build/bench.json", "file for the results in JSON")
	flag.StringVar(&o.steps, "steps", allSteps, "the measurements after the start")
	flag.StringVar(&o.release, "release", lastRelease, "the commit of the earlier release")
	flag.BoolVar(&o.quick, "quick", false, "use a tenth of the idle times, for tests of this program")
	flag.BoolVar(&o.resume, "resume", false, "keep the parts that the last run has finished")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// run measures, prints the results, and writes those of complete runs into the documentation.
func run(ctx context.Context, o options) (err error) {
	if o, err = o.selected(); err != nil {
		return err
	}
	report := Report{Machine: results.Machine(), When: time.Now().UTC().Format(time.DateOnly), Quick: o.quick, Steps: o.steps, Release: &Report{Commit: o.release}}
	if o.resume {
		if report, err = resumed(o.output, report); err != nil {
			return err
		}
	}
	b, err := openBench(ctx, o.quick)
	if err != nil {
		return err
	}
	b.steps = strings.Split(o.steps, ",")
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		err = errors.Join(err, b.lab.Close(ctx))
	}()
	if o.nodes != "" || o.changes > 0 {
		err = b.scale(ctx, o, &report)
	} else {
		err = b.compare(ctx, o, &report)
	}
	if err != nil {
		return err
	}
	fmt.Print(report.Table())
	switch {
	case o.quick:
		return nil
	case o.nodes == scaleNodes && o.changes == scaleChanges:
		return results.WriteSection(benchmarksPage, "make bench-scale", report.Table())
	}
	return report.writeComparisons()
}

// writeComparisons writes each section of the page of benchmarks that the report can fill.
func (r Report) writeComparisons() error {
	if err := r.writeTargets(); err != nil {
		return err
	}
	if r.has(releaseParts, releaseSteps) {
		if err := results.WriteSection(benchmarksPage, "make bench ONLY=against-release", r.header()+r.releaseTable()); err != nil {
			return err
		}
	}
	if !r.has(separateParts, allSteps) {
		return nil
	}
	r.Release = nil
	return results.WriteSection(benchmarksPage, "make bench", r.Table())
}

// scale measures a server with different numbers of nodes, and then with those of other objects.
func (b *bench) scale(ctx context.Context, o options, report *Report) error {
	var empty Usage
	for _, text := range strings.FieldsFunc(o.nodes, func(r rune) bool { return r == ',' }) {
		nodes, err := strconv.Atoi(text)
		if err != nil || nodes < 1 {
			return fmt.Errorf("-nodes=%s: want numbers, such as %s", o.nodes, scaleNodes)
		}
		fmt.Fprintf(os.Stderr, "measuring a server with %d nodes\n", nodes)
		f, err := b.measureScale(ctx, nodes, empty)
		if err != nil {
			return fmt.Errorf("measure a server with %d nodes: %w", nodes, err)
		}
		report.Scale, empty = append(report.Scale, f), f.Empty
		if err := report.write(o.output); err != nil {
			return err
		}
	}
	if o.changes > 0 {
		return b.changes(ctx, o, report)
	}
	return nil
}

// compare measures all systems.
func (b *bench) compare(ctx context.Context, o options, report *Report) (err error) {
	for _, name := range strings.Split(o.systems, ",") {
		if slices.Contains(report.Finished, name) {
			continue
		}
		fmt.Fprintf(os.Stderr, "measuring %s\n", name)
		if strings.HasPrefix(name, releaseSystem) {
			err = b.measureRelease(ctx, name, report.Release)
		} else {
			err = b.measurePart(ctx, name, report)
		}
		if err != nil {
			return fmt.Errorf("measure %s: %w", name, err)
		}
		// Keep the results if the next measurement fails.
		report.Finished = append(report.Finished, name)
		if err := report.write(o.output); err != nil {
			return err
		}
	}
	return nil
}

// measurePart adds the results of a part to the report.
func (b *bench) measurePart(ctx context.Context, name string, report *Report) (err error) {
	if targetMeasurements[name] != nil {
		return b.target(ctx, name, report)
	}
	switch name {
	case "outages":
		err = b.outages(ctx, report)
	case "outages-precise":
		err = b.preciseOutages(ctx)
	case "standby":
		err = b.standby(ctx, report)
	case "slow-disk", "disk-wear", "reboot":
		err = b.measureSingle(ctx, name, &report.Single)
	case "history":
		err = b.history(ctx, report)
	case "history-file":
		err = historyFile(ctx, report)
	case "cluster":
		report.Cluster, err = b.measureCluster(ctx)
	case "floating":
		report.Floating, err = b.measureFloating(ctx)
	case crunSystem:
		report.Crun, err = b.withSteps("pods").measure(ctx, name)
	default:
		var f Figures
		f, err = b.measure(ctx, name)
		report.Figures = append(report.Figures, f)
	}
	return err
}

// outages measures and prints the table of outages, which has a page of its own.
func (b *bench) outages(ctx context.Context, report *Report) (err error) {
	report.Outages, err = b.measureOutages(ctx, "", outageCluster.events)
	fmt.Println(report.Outages.table())
	if err != nil || report.Quick {
		return err
	}
	return results.WriteSection(outagesPage, "make bench", report.Outages.table()+"\n"+report.header())
}

// write writes the report as JSON.
func (r Report) write(output string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("write results: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(output), 0o755); err != nil {
		return fmt.Errorf("write results: %w", err)
	}
	if err := os.WriteFile(output, append(text, '\n'), 0o644); err != nil {
		return fmt.Errorf("write results: %w", err)
	}
	return nil
}

// bench has the settings of all measurements.
type bench struct {
	lab     *hosts.Lab
	kelp    string // the binary under test
	archive string // the image of the test application
	settle  time.Duration
	idle    time.Duration
	writes  int
	steps   []string // after the start
}

const webImage = "example.test/web:1"

func openBench(ctx context.Context, quick bool) (*bench, error) {
	binary, err := hosts.Binary()
	if err != nil {
		return nil, err
	}
	image, err := hosts.WebImage(ctx)
	if err != nil {
		return nil, err
	}
	l, err := hosts.Open(ctx, hosts.Options{})
	if err != nil {
		return nil, err
	}
	b := &bench{
		lab: l, archive: filepath.Join(l.Dir, "web.tar"), settle: time.Minute, idle: time.Minute, writes: 600,
	}
	if quick {
		b.settle, b.idle, b.writes = 6*time.Second, 6*time.Second, 60
	}
	if b.kelp, err = l.Share(binary); err == nil {
		err = hosts.WriteArchive(b.archive, webImage, image)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close(ctx))
	}
	return b, nil
}
