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

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// config shortens the times for which a cluster keeps things on purpose, so that they end in the warm-up.
// debug enables heap profiles.
const config = `debug: true
snapshots: {schedule: "* * * * *", jitter: 1s, retain: 3}
args:
  apiserver: [event-ttl=1m, etcd-compaction-interval=1m]
  etcd: [snapshot-catchup-entries=1000]`

func main() {
	duration := flag.Duration("duration", 45*time.Minute, fmt.Sprintf("how long to start new rounds; a verdict needs %d of them", minSamples))
	output := flag.String("o", ".build/soak.json", "file for the samples")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := run(ctx, *duration, *output); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, duration time.Duration, output string) (err error) {
	lab, err := hosts.Open(ctx, hosts.Options{})
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		err = errors.Join(err, lab.Close(ctx))
	}()
	if err := errors.Join(os.RemoveAll(profilesDir), os.MkdirAll(profilesDir, 0o755)); err != nil {
		return err
	}
	samples := history{}
	if err = soak(ctx, lab, duration, samples); err != nil && ctx.Err() == nil {
		for _, h := range lab.Hosts() {
			h.Dump(ctx, os.Stderr)
		}
	}
	table, verdict := samples.judge()
	fmt.Print(table)
	return errors.Join(err, verdict, samples.write(output))
}

// soak boots a cluster, and adds samples after each round.
func soak(ctx context.Context, lab *hosts.Lab, duration time.Duration, samples history) error {
	c, err := bootCluster(ctx, lab)
	if err != nil {
		return err
	}
	for round, began := 1, time.Now(); time.Since(began) < duration; round++ {
		if err := c.runRound(ctx, round); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		for _, h := range c.servers {
			if err := collectGarbage(ctx, h, round); err != nil {
				return err
			}
			out, err := h.Shell(ctx, sampleScript)
			if err != nil {
				return err
			}
			if err := samples.add(h.Name, out); err != nil {
				return err
			}
			fmt.Fprintf(os.Stderr, "%s, round %d, %s: %s\n", time.Since(began).Round(time.Second), round, h.Name, samples.latest(h.Name))
		}
	}
	return nil
}

// bootCluster boots servers on which systemd does not restart kelp: that would hide a leak.
func bootCluster(ctx context.Context, lab *hosts.Lab) (c cluster, err error) {
	binary, err := hosts.Binary()
	if err != nil {
		return c, err
	}
	if binary, err = lab.Share(binary); err != nil {
		return c, err
	}
	if c.image, err = hosts.WebImage(ctx); err != nil {
		return c, err
	}
	booted, err := lab.BootCluster(ctx, hosts.Plan{Servers: 3, Kelp: binary, Config: config})
	if err != nil {
		return c, err
	}
	c.servers = booted.Servers
	return c, nil
}
