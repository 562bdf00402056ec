package cli

import (
	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/addons/manifests"
)

// manifestCommand parses a large document of a manifest. The running kelp starts it.
func manifestCommand() *cli.Command {
	return &cli.Command{
		Name: manifests.ParseCommand, Hidden: true, SkipFlagParsing: true,
		Usage: "Parse a large document of a manifest; called by kelp server",
		Action: func(c *cli.Context) error {
			lowerPriority(c.Context)
			return manifests.ServeParser(c.App.Reader, c.App.Writer)
		},
	}
}
