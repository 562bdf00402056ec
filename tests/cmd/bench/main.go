package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/tests/internal/results"
)

// lastRelease is the commit with which this build is compared.
const lastRelease = "da8414d7"

// options are the flags.
type options struct {
	only, nodes, output, release string
	changes                      int
	quick, resume                bool
}

func main() {
	var o options
	flag.StringVar(&o.only, "only", "", "the parts to measure (default: all)")
	flag.StringVar(&o.nodes, "nodes", "", "measure one server with these numbers of fake nodes instead, such as "+scaleNodes)
	flag.IntVar(&o.changes, "changes", 0, fmt.Sprintf("measure single changes instead, among this many Ingresses, such as %d, and ten times as many", scaleChanges))
	flag.StringVar(&o.output, "o", ".build/bench.json", "file for the results in JSON")
	flag.StringVar(&o.release, "release", lastRelease, "the commit of the earlier release")
	flag.BoolVar(&o.quick, "quick", false, "use shorter idle times and write no page, for tests of this program")
	flag.BoolVar(&o.resume, "resume", false, "keep the parts that the last run has finished")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// run measures what the options select.
func run(ctx context.Context, o options) (err error) {
	chosen, err := selectParts(o.only)
	if err != nil {
		return err
	}
	build, err := buildID()
	if err != nil {
		return err
	}
	report := Report{Machine: results.Machine(), When: time.Now().UTC().Format(time.DateOnly), Quick: o.quick, Build: build, Release: o.release}
	if o.resume {
		if report, err = resumed(o.output, report); err != nil {
			return err
		}
	}
	b, err := openBench(ctx, o.quick)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		err = errors.Join(err, b.lab.Close(ctx))
	}()
	if o.nodes != "" || o.changes > 0 {
		return b.scale(ctx, o, &report)
	}
	return b.measureParts(ctx, chosen, &report, o.output)
}
