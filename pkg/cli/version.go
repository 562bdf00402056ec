package cli

import (
	"errors"
	"io"
	"runtime"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/upgrade/machine"
	"github.com/kelp-project/kelp/pkg/version"
)

// versionOutput is the JSON output.
type versionOutput struct {
	Commit     string `json:"commit"`
	Go         string `json:"go"`
	Kubernetes string `json:"kubernetes"`
	Platform   string `json:"platform"`
	Version    string `json:"version"`
}

func versionCommand() *cli.Command {
	return &cli.Command{
		Name:  "version",
		Usage: "Print the versions of kelp, Kubernetes and Go",
		Description: `Examples:
  # Print the versions as JSON
  kelp version -o json`,
		Flags: []cli.Flag{
			outputFlag("text", "yaml", "json"),
			&cli.BoolFlag{Name: "public-keys", Usage: "Print the keys with which a signed build verifies upgrades (PEM)", DisableDefaultText: true},
		},
		Action: func(c *cli.Context) error {
			if c.Bool("public-keys") {
				return printPublicKeys(c)
			}
			versions := versionOutput{
				Version: version.Version, Commit: version.Commit, Kubernetes: version.KubernetesVersion,
				Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH,
			}
			switch c.String("output") {
			case "json":
				return printJSON(c.App.Writer, versions)
			case "yaml":
				return printYAML(c.App.Writer, versions)
			}
			_, err := io.WriteString(c.App.Writer, version.String())
			return err
		},
	}
}

func printPublicKeys(c *cli.Context) error {
	if c.IsSet("output") {
		return errors.New("--public-keys cannot be used with --output")
	}
	keys, err := machine.BuiltinKeys()
	if err != nil {
		return err
	}
	_, err = c.App.Writer.Write(keys)
	return err
}
