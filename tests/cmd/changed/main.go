package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"github.com/kelp-project/kelp/tests/internal/claims"
)

// options are the flags.
type options struct {
	base           string
	dryRun, resume bool
}

func main() {
	var o options
	flag.StringVar(&o.base, "base", "", "commit to compare with (default: the merge base with the main branch)")
	flag.BoolVar(&o.dryRun, "dry-run", false, "only print the choice")
	flag.BoolVar(&o.resume, "resume", false, "run only steps and scenarios that have not passed")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	cmd, err := prepare(".", claims.Kelp(), o, os.Stdout)
	if err != nil || cmd == nil {
		return err
	}
	// The script replaces this process, so that it gets the signals.
	err = syscall.Exec(cmd.Path, cmd.Args, cmd.Environ())
	return fmt.Errorf("run %s: %w", cmd.Path, err)
}

// prepare prints the choice, and returns the command that runs it, or nil if nothing is to run.
func prepare(repo checkout, table claims.Table, o options, out io.Writer) (*exec.Cmd, error) {
	base, err := repo.base(o.base)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "base: %.8s (%s)\n", base.commit, base.origin)
	changes, err := repo.changes(base.commit)
	if err != nil {
		return nil, err
	}
	if len(changes) == 0 {
		fmt.Fprintln(out, "no file differs, so no test runs; to test the last commit, set BASE=HEAD~1")
		return nil, nil
	}
	code, err := readSource(repo)
	if err != nil {
		return nil, err
	}
	chosen := choose(table, code, changes)
	fmt.Fprintln(out, "changed files:", len(changes))
	chosen.print(out)
	if o.dryRun {
		return nil, nil
	}
	return stepsCommand(repo, chosen, o.resume)
}
