package cli

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/alerts"
	"github.com/kelp-project/kelp/pkg/config"
)

func alertCommand() *cli.Command {
	return &cli.Command{
		Name:  "alert",
		Usage: "Test the delivery of alerts",
		Description: `To get alerts, set alerts.webhook, alerts.heartbeat or both to a URL in /etc/kelp/config.yaml on
the first server. They apply without a restart.`,
		Subcommands: []*cli.Command{{
			Name:  "test",
			Usage: "Send a test message and a heartbeat",
			Description: `Tries alerts.webhook and alerts.heartbeat from this machine. Run this on a server, as root.
Exits with status 1 if a request fails, or if neither URL is set.

Examples:
  # Check that alerts arrive
  kelp alert test`,
			Flags:  withConfigFlags(),
			Action: loading(loadOnServer, tryAlerts),
		}},
	}
}

func tryAlerts(c *cli.Context, cfg config.Config) error {
	lines, err := alerts.Try(c.Context, cfg.Paths().StatusSocket)
	for _, line := range lines {
		fmt.Fprintln(c.App.Writer, line)
	}
	return err
}
