package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// options are the flags.
type options struct {
	step, tags, run, skip string
	short, resume, repeat bool
	limit                 time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.step, "step", "test-e2e", "name under which the results are recorded")
	flag.StringVar(&o.tags, "tags", "e2e", "build tags")
	flag.StringVar(&o.run, "run", ".", "regular expression for the scenarios, as for go test")
	flag.StringVar(&o.skip, "skip", "", "regular expression for the test functions to leave out")
	flag.BoolVar(&o.short, "short", false, "run only the main scenarios")
	flag.BoolVar(&o.resume, "resume", false, "run only scenarios that have not passed")
	flag.BoolVar(&o.repeat, "repeat", false, "repeat a failed scenario once, alone, and list a pass as flaky")
	flag.DurationVar(&o.limit, "limit", 0, "time limit of each scenario, in the place of its own")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	checkout, err := os.Getwd()
	if err != nil {
		return err
	}
	build := filepath.Join(checkout, ".build")
	work, remove, err := newWorkDir(filepath.Join(build, "suite"))
	if err != nil {
		return err
	}
	defer remove()

	tests := binary{path: filepath.Join(work, "e2e.test"), dir: filepath.Join(checkout, "tests/e2e"), files: work, short: o.short}
	if err := tests.build(ctx, o.tags); err != nil {
		return err
	}
	scenarios, err := tests.plan(ctx, o.run)
	if err != nil {
		return err
	}
	if len(scenarios) == 0 {
		return fmt.Errorf("no scenario matches %q", o.run)
	}
	scenarios, err = without(scenarios, o.skip)
	if err != nil {
		return err
	}
	if o.limit > 0 {
		for i := range scenarios {
			scenarios[i].Limit = o.limit
		}
	}
	s := &suite{
		tests: tests, commit: commit(ctx), resume: o.resume, repeat: o.repeat, out: os.Stdout,
		records: records(filepath.Join(build, "results", o.step)), logs: filepath.Join(build, "test-logs", o.step),
	}
	err = s.run(ctx, scenarios)
	if ctx.Err() != nil {
		return errors.New("interrupted: continue with RESUME=1")
	}
	return err
}

// commit returns the commit of the checkout, with a mark if files differ from it.
func commit(ctx context.Context) string {
	out, err := exec.CommandContext(ctx, "git", "describe", "--always", "--dirty", "--abbrev=8", "--exclude=*").Output()
	if err != nil {
		return "unknown" // a release archive
	}
	return strings.TrimSpace(string(out))
}
