// Command lab runs a kelp cluster on test hosts until it is interrupted, for debugging and for
// other tests. Start it with make lab.
//
// Its directory contains an executable for each host, which runs its arguments there:
//
//	.build/lab/server-1 kelp status
//
// When all hosts are ready, it writes the file addresses with a line "NAME ADDRESS" for each.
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
)

func main() {
	plan := hosts.Plan{Restart: true, Started: func(h *hosts.Host, took time.Duration) {
		fmt.Printf("%s is ready after %.1f s, at %s\n", h.Name, took.Seconds(), h.Address)
	}}
	flag.IntVar(&plan.Servers, "servers", 3, "number of servers")
	flag.IntVar(&plan.Agents, "agents", 1, "number of agents")
	bare := flag.Int("bare", 0, "number of hosts with the kelp binary and no unit")
	flag.Func("config", "configuration of the servers, in YAML", func(text string) (err error) {
		plan.Config, err = withoutOuterBraces(text)
		return err
	})
	dir := flag.String("dir", ".build/lab", "directory of the executables while the lab runs")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := run(ctx, *dir, *bare, plan); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// run boots the hosts and stops them when ctx is done. If kelp fails to start, the hosts keep
// running for debugging.
func run(ctx context.Context, dir string, bare int, plan hosts.Plan) (err error) {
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
	if err := publish(lab, dir); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.Remove(dir)) }()
	if plan.Kelp, err = lab.Share(binary); err != nil {
		return err
	}
	err = boot(ctx, lab, bare, plan)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
	}
	fmt.Printf("Hosts run until Ctrl-C. Run commands on them with %s/HOST COMMAND, for example:\n  %[1]s/server-1 kelp status\n", dir)
	<-ctx.Done()
	return err
}

// publish creates dir as a link to the executables of the lab. It replaces the link of a lab that
// was killed.
func publish(lab *hosts.Lab, dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return fmt.Errorf("%s exists: stop the lab that uses it, or use another directory", dir)
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove link of an earlier lab: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return fmt.Errorf("create parent directory: %w", err)
	}
	if err := os.Symlink(lab.Executables(), dir); err != nil {
		return fmt.Errorf("create link to the executables: %w", err)
	}
	return nil
}

func boot(ctx context.Context, lab *hosts.Lab, bare int, plan hosts.Plan) error {
	for i := range bare {
		spec := hosts.Spec{Name: fmt.Sprintf("bare-%d", i+1), Bind: map[string]string{hosts.KelpPath: plan.Kelp}}
		if _, err := lab.Boot(ctx, spec); err != nil {
			return err
		}
	}
	if _, err := lab.BootCluster(ctx, plan); err != nil {
		return err
	}
	var addresses strings.Builder
	for _, h := range lab.Hosts() {
		fmt.Fprintln(&addresses, h.Name, h.Address)
	}
	path := filepath.Join(lab.Dir, "addresses")
	if err := os.WriteFile(path, []byte(addresses.String()), 0o644); err != nil {
		return fmt.Errorf("write addresses of the hosts: %w", err)
	}
	if err := os.Rename(path, filepath.Join(lab.Executables(), "addresses")); err != nil {
		return fmt.Errorf("write addresses of the hosts: %w", err)
	}
	return nil
}
