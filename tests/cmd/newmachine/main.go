package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// options are the flags and arguments.
type options struct {
	root, commit, logs string
	keep               bool
	commands           []string
}

func main() {
	var o options
	flag.StringVar(&o.root, "root", "", "root file system of the host")
	flag.StringVar(&o.commit, "commit", "HEAD", "commit of the clone")
	flag.StringVar(&o.logs, "logs", ".build/test-logs/test-debian13", "directory for the logs of the tests on the host")
	flag.BoolVar(&o.keep, "keep", false, "keep the host after the commands, until Ctrl-C")
	flag.Parse()
	o.commands = flag.Args()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) (err error) {
	sources, err := io.ReadAll(os.Stdin)
	if err != nil {
		return fmt.Errorf("read apt's sources: %w", err)
	}
	lab, err := hosts.Open(ctx, hosts.Options{Root: o.root})
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Minute)
		defer cancel()
		err = errors.Join(err, lab.Close(ctx))
	}()
	listener, err := lab.Listen(ctx, "tcp", hosts.Gateway+":0")
	if err != nil {
		return err
	}
	mirrors := newRelay(listener.Addr().String())
	defer mirrors.serve(listener)()

	m, err := boot(ctx, lab, o.commit, mirrors, string(sources))
	if err != nil {
		return err
	}
	if len(o.commands) == 0 {
		o.commands, err = firstCommands(m.clone)
		if err != nil {
			return err
		}
	}
	failure := m.follow(ctx, o.commands)
	err = m.saveLogs(o.logs)
	if o.keep {
		fmt.Printf("the host runs until Ctrl-C; for a shell, run %s\n", filepath.Join(lab.Executables(), m.host.Name))
		<-ctx.Done()
	}
	return errors.Join(failure, err)
}
