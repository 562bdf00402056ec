package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/results"
)

const (
	page = "docs/internals/conformance.md"
	// built is the directory that scripts/conformance fills.
	built = ".build/conformance"
)

// options are the flags.
type options struct {
	datastore, focus string
	runtime          bool
}

func main() {
	var o options
	flag.StringVar(&o.datastore, "datastore", "sqlite", "datastore of the cluster: sqlite or etcd")
	flag.StringVar(&o.focus, "focus", "", "regular expression for the names of tests; with it, the result is not written into the page")
	flag.BoolVar(&o.runtime, "runtime", false, "run the tests of container runtimes")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	cancel()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) (err error) {
	binary, err := hosts.Binary()
	if err != nil {
		return err
	}
	lab, err := hosts.Open(ctx, hosts.Options{})
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		err = errors.Join(err, lab.Close(ctx))
	}()
	shared, err := lab.Share(binary)
	if err != nil {
		return err
	}
	plan := hosts.Plan{Servers: 1, Agents: 1, Kelp: shared, Config: "datastore: {kind: " + o.datastore + "}"}
	test, command, dir := testCluster, "make conformance DATASTORE="+o.datastore, o.datastore
	if o.runtime {
		plan.Agents, test, command, dir = 0, testRuntime, "make critest", "cri"
	}
	cluster, err := lab.BootCluster(ctx, plan)
	if err != nil {
		return err
	}
	stop, err := serveImages(ctx, lab, cluster)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()

	if o.focus != "" {
		dir += "-focus" // keeps the results of the last complete run
	}
	// Ginkgo runs the tests in the directory of their program.
	if dir, err = filepath.Abs(filepath.Join(built, "results", dir)); err != nil {
		return fmt.Errorf("get directory of the results: %w", err)
	}
	found, err := test(ctx, &suite{options: o, lab: lab, cluster: cluster, kelp: shared, dir: dir})
	if err != nil {
		return err
	}
	version, err := cluster.Servers[0].Shell(ctx, hosts.KelpPath+" --version | head -n 1")
	if err != nil {
		return err
	}
	table := fmt.Sprintf("%s, %s, %s\n\n%s", strings.TrimSpace(version), results.Machine(), time.Now().UTC().Format(time.DateOnly), found.table())
	fmt.Print("\n", table)
	if o.focus == "" {
		err = results.WriteSection(page, command, table)
	}
	return errors.Join(err, found.err(o.focus == ""))
}
