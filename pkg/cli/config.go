package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
)

// configOutput is the JSON output.
type configOutput struct {
	Config   config.Config `json:"config"`
	Settings []config.Row  `json:"settings"`
}

func configCommand() *cli.Command {
	flags := func() []cli.Flag { return withConfigFlags(outputFlag("table", "yaml", "json")) }
	return &cli.Command{
		Name:  "config",
		Usage: "Show, check and change the configuration",
		Description: `Without a command, shows the effective configuration, like "kelp config show".

Examples:
  # Show all settings, their values and where they come from
  kelp config

  # Change the configuration, and revert the change after five minutes unless it is confirmed
  kelp config apply --try 5m new.yaml`,
		Flags: flags(),
		Subcommands: append([]*cli.Command{
			{
				Name: "show", Usage: "Show the effective configuration", Flags: flags(), Action: showConfig,
				Description: `Shows each setting, its value and where it comes from. Give options of "kelp server" to see their
effect. Secrets are redacted.

Examples:
  # Show the configuration as YAML
  kelp config show -o yaml

  # Show the effect of an option
  kelp config show --profile hardened`,
			},
			{
				Name: "validate", Usage: "Check a configuration file", ArgsUsage: "FILE",
				Action: takesOne("file", "kelp config validate "+config.DefaultFile, validateConfig),
				Description: `Checks the file and the files in the directory FILE.d, without the environment. On a machine that
belongs to a cluster, also checks whether kelp could start with the file there. FILE can also be a
registries.yaml.

Examples:
  # Check the configuration file
  kelp config validate /etc/kelp/config.yaml`,
			},
			configWriteCommand(),
			configClusterCommand(),
			{
				Name: "schema", Usage: "Print the JSON schema of the configuration file", Action: printSchema,
				Description: `Examples:
  # Save the schema for an editor
  kelp config schema > kelp.schema.json`,
			},
		}, changeCommands()...),
		Action: showConfig,
	}
}

func showConfig(c *cli.Context) error {
	cfg, origins, err := LoadConfig(c)
	var unread *loadError
	if errors.As(err, &unread) {
		return err // some values are missing: do not show the others
	}
	return errors.Join(printConfig(c.App.Writer, given(c, "output"), cfg, origins), err)
}

func printConfig(w io.Writer, format string, cfg config.Config, origins config.Origins) error {
	switch format {
	case "yaml":
		text, err := cfg.YAML(origins)
		if err != nil {
			return err
		}
		_, err = w.Write(text)
		return err
	case "json":
		return printJSON(w, configOutput{cfg, cfg.Rows(origins)})
	}
	t := newTable(w)
	fmt.Fprintln(t, "SETTING\tVALUE\tORIGIN")
	for _, r := range cfg.Rows(origins) {
		fmt.Fprintf(t, "%s\t%s\t%s\n", r.Path, orDash(r.Value), r.Origin)
	}
	return t.Flush()
}

func printSchema(c *cli.Context) error {
	text, err := config.Schema()
	if err != nil {
		return err
	}
	_, err = c.App.Writer.Write(text)
	return err
}
