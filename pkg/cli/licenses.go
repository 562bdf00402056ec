package cli

import (
	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/version/licenses"
)

func licensesCommand() *cli.Command {
	return &cli.Command{
		Name:  "licenses",
		Usage: "Print the licenses of kelp and of the software in it",
		Description: `Lists the Go modules and Debian packages in the binary, its programs and its images, with their
license texts and where to get their sources.

Examples:
  # Print all license notices
  kelp licenses`,
		Action: func(c *cli.Context) error { return licenses.Write(c.App.Writer) },
	}
}
