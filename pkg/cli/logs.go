package cli

import (
	"os"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/logs"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func logsCommand() *cli.Command {
	return &cli.Command{
		Name: "logs", Usage: "Print kelp's own log; for that of an application, use kelp pod-logs", ArgsUsage: "[COMPONENT]",
		Description: `Prints the log of this machine, or of one component. Works when kelp is down. Run this as root.

Examples:
  # Print the last 20 lines of the kubelet, and then its new ones
  kelp logs kubelet --tail=20 --follow`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "Keep printing new lines", DisableDefaultText: true},
			&cli.IntFlag{Name: "tail", Aliases: []string{"n"}, Usage: "Print only the last `N` lines", Value: -1, DefaultText: "all"},
		},
		Action: func(c *cli.Context) error {
			switch {
			case c.NArg() > 1:
				return hint.New("kelp logs takes at most one component", "kelp status --components lists them")
			case os.Geteuid() != 0:
				return errNotRoot
			}
			return logs.Print(c.Context, c.App.Writer, logs.Options{Component: c.Args().First(), Tail: c.Int("tail"), Follow: c.Bool("follow")})
		},
	}
}
