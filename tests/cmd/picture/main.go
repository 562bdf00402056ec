// Command picture boots a server, deploys a site with a wrong port, and lets kelp doctor find it. It
// draws the commands and their output as an SVG image for the README. make picture runs it.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	if err := run(ctx, "docs/status.svg"); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, path string) (err error) {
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
	plan := hosts.Plan{Servers: 1}
	if plan.Kelp, err = lab.Share(binary); err != nil {
		return err
	}
	if _, err := lab.BootCluster(ctx, plan); err != nil {
		return err
	}
	transcript, err := record(ctx, lab.Hosts()[0])
	if err != nil {
		return err
	}
	fmt.Print(transcript)
	if err := os.WriteFile(path, []byte(draw(transcript)), 0o644); err != nil {
		return fmt.Errorf("write the picture: %w", err)
	}
	return nil
}
