package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/status"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

func statusCommand() *cli.Command {
	return &cli.Command{
		Name:  "status",
		Usage: "Show cluster and component status",
		Description: `Shows your sites, workloads, volumes and backups, then the nodes, and the components of this
machine that are not ready. The first and the last line say whether the cluster needs attention.
As root, it also works when the API server is down.
Exits with status 0 if all components of this machine are ready, 3 if some are not, and 1 if kelp is
not running. Sites and workloads change neither the exit status nor --wait.
A blocked path from pods to the API, DNS, the gateway or other nodes also gives status 3.

Examples:
  # Show the status
  kelp status

  # List all components of this machine
  kelp status --components

  # Wait up to 5 minutes until all components are ready
  kelp status --wait --timeout 5m`,
		Flags: withConfigFlags(
			&cli.BoolFlag{Name: "components", Usage: "List all components, not only those that are not ready", DisableDefaultText: true},
			&cli.BoolFlag{Name: "wait", Usage: "Wait until all components are ready and the pod network works", DisableDefaultText: true},
			durationFlag("timeout", 2*time.Minute, "Wait at most this `DURATION`"),
			&cli.BoolFlag{Name: "watch", Aliases: []string{"w"}, Usage: "Refresh the output every two seconds", DisableDefaultText: true},
			outputFlag("table", "wide", "yaml", "json"),
		),
		Action: showStatus,
	}
}

// quiet is an error that was already printed, with an exit status.
type quiet struct {
	error
	code int
}

// ExitCode implements cli.ExitCoder.
func (q quiet) ExitCode() int { return q.code }

// notReady is the exit status if something is not ready, like that of systemctl status.
const notReady = 3

// statusOutput is the JSON output.
type statusOutput struct {
	localapi.Status
	Cluster status.Cluster `json:"cluster"`
}

func showStatus(c *cli.Context) error {
	format := given(c, "output")
	if c.Bool("components") && format == "table" {
		format = "wide"
	}
	if c.Bool("watch") {
		return watchStatus(c, func(ctx context.Context, screen io.Writer) error {
			st, err := status.Ask(ctx, config.Default().Paths().StatusSocket)
			switch {
			case errors.Is(err, localapi.ErrNotRoot):
				return err
			case err != nil:
				fmt.Fprintln(screen, err)
				return nil
			}
			return printStatus(screen, format, st, clusterStatus(c, st))
		})
	}
	st, err := askStatus(c.Context, config.Default().Paths().StatusSocket, c.Bool("wait"), c.Duration("timeout"))
	if errors.Is(err, localapi.ErrNotRunning) {
		return hint.Wrap(err, "to find out why, run: kelp doctor; for a cluster elsewhere, set KUBECONFIG")
	}
	if err != nil {
		return err
	}
	if err := printStatus(c.App.Writer, format, st, clusterStatus(c, st)); err != nil {
		return fmt.Errorf("print status: %w", err)
	}
	if !st.Ready {
		return quiet{status.WhyNotReady(st), notReady}
	}
	return nil
}

func clusterStatus(c *cli.Context, st localapi.Status) status.Cluster {
	if err := reachData(c, "status"); err != nil {
		return status.Cluster{Problem: err.Error()}
	}
	cfg, err := runningConfig(c)
	if err != nil {
		return status.Cluster{Problem: "invalid configuration: " + err.Error()}
	}
	cluster := status.Get(c.Context, cfg, st)
	cluster.AddSettings(cfg, st.Snapshot, time.Now())
	cluster.Hostname = newHostname(c)
	return cluster
}

// newHostname returns the name of this machine if it was renamed after its node was registered, or
// "".
func newHostname(c *cli.Context) string {
	cfg, _, err := config.Load(loadOptions(c))
	if err != nil || cfg.Node.Name != "" {
		return ""
	}
	h, err := pki.DetectHost(cfg.Paths())
	if err != nil || h.Node == "" || strings.EqualFold(h.Name, h.Node) {
		return ""
	}
	return h.Name
}

func printStatus(w io.Writer, format string, st localapi.Status, cluster status.Cluster) error {
	return printAs(w, format, statusOutput{st, cluster}, func(w io.Writer) error {
		fmt.Fprintf(w, "%s\n\n", cluster.Headline())
		if err := cluster.Print(w, time.Now()); err != nil {
			return err
		}
		fmt.Fprintln(w)
		if err := status.PrintMachine(w, st, format == "wide", time.Now()); err != nil {
			return err
		}
		_, err := fmt.Fprintln(w, cluster.Conclusion())
		return err
	})
}

const (
	watchInterval = 2 * time.Second
	clearScreen   = "\x1b[H\x1b[2J"
)

// watchStatus prints the status repeatedly until it is interrupted, also while kelp is not running.
// It writes each update at once to avoid flicker.
func watchStatus(c *cli.Context, draw func(context.Context, io.Writer) error) error {
	if format := given(c, "output"); !isTable(format) {
		return errors.New("--watch cannot be used with --output=" + format)
	}
	ctx, cancel := untilInterrupt(c)
	defer cancel()
	for ; ctx.Err() == nil; poll.Pause(ctx, watchInterval) {
		var screen bytes.Buffer
		if isTerminal(c.App.Writer) {
			screen.WriteString(clearScreen)
		}
		if err := draw(ctx, &screen); err != nil {
			return err
		}
		if !isTerminal(c.App.Writer) {
			screen.WriteString("\n")
		}
		if ctx.Err() != nil {
			return nil
		}
		if _, err := screen.WriteTo(c.App.Writer); err != nil {
			return fmt.Errorf("print status: %w", err)
		}
	}
	return nil
}

// askStatus returns the status of kelp, if wait is set as soon as components and paths are ready. It
// returns the last status, and no error, if they are not ready in time.
func askStatus(ctx context.Context, socket string, wait bool, limit time.Duration) (localapi.Status, error) {
	if wait {
		return status.Wait(ctx, socket, limit)
	}
	return status.Ask(ctx, socket)
}
