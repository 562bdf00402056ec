package cli

import (
	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
)

// helmCommand changes a Helm release. The running kelp starts it for each change.
func helmCommand() *cli.Command {
	return &cli.Command{
		Name: release.Command, Hidden: true, SkipFlagParsing: true,
		Usage: "Install, upgrade or uninstall a Helm release; called by kelp server",
		Action: func(c *cli.Context) error {
			lowerPriority(c.Context)
			return release.Serve(c.Context, c.App.Reader, c.App.Writer)
		},
	}
}
