package cli

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// configWriteCommand is for install.sh, which stores the flags and variables that it gets in a
// configuration file.
func configWriteCommand() *cli.Command {
	example := "kelp config write --node-label=disk=ssd " + filepath.Join(config.DefaultFile+".d", "50-labels.yaml")
	return &cli.Command{
		Name: "write", Usage: "Write settings from options and KELP_ variables to a configuration file", ArgsUsage: "FILE",
		Description: `Writes only the settings that are given, and reads no other file. FILE gets the mode 0600, because
it can contain secrets.

Examples:
  # Write a file with one setting
  kelp config write --node-label disk=ssd /etc/kelp/config.yaml.d/50-labels.yaml`,
		Flags:  withConfigFlags(),
		Action: withoutStrayWords(takesOne("file, after the flags", example, writeConfig)),
	}
}

func writeConfig(c *cli.Context) error {
	if file := configFile(c); file != "" {
		return fmt.Errorf("kelp config write does not read %s: omit --config", file)
	}
	cfg, origins, err := config.Load(config.LoadOptions{NoFile: true, Env: os.Environ(), Flags: givenFlags(c)})
	if err != nil {
		return err
	}
	for _, notice := range origins.Notices() {
		fmt.Fprintln(c.App.ErrWriter, notice)
	}
	// The settings of a joining machine are validated when it has those of the cluster.
	if cfg.Server == "" {
		host, err := config.DetectHost()
		if err != nil {
			return err
		}
		completed, _ := cfg.Complete(host) // another file can set a missing address
		if err := completed.Validate(origins); err != nil {
			return err
		}
	}
	text, err := cfg.ExplicitYAML(origins)
	if err != nil {
		return err
	}
	return atomicfile.Write(c.Args().First(), text, 0o600)
}
