package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// differs is the exit status of kelp config diff when there are differences.
const differs = 3

// applyTimeout limits how long kelp can take to apply a configuration.
const applyTimeout = time.Minute

// changeCommands returns the commands that change the configuration of the running kelp.
func changeCommands() []*cli.Command {
	return []*cli.Command{
		{
			Name: "diff", Usage: "Compare a file with the running configuration", ArgsUsage: "[FILE]",
			Description: `Without FILE, compares the current configuration file. The column CHANGE shows when a new value
takes effect: live (at once), restart (at the next start) or never (rejected).
Exits with status 0 if there are no differences, 3 if there are some, and 1 if the file is invalid.

Examples:
  # Show what a new configuration would change
  kelp config diff new.yaml`,
			Flags:  []cli.Flag{outputFlag("table", "json")},
			Action: diffConfig,
		},
		{
			Name: "apply", Usage: "Validate and apply a configuration file", ArgsUsage: "FILE",
			Description: `Replaces the configuration file with FILE if it is valid. The old file is kept, with the suffix
.previous.

Examples:
  # Apply a configuration
  kelp config apply new.yaml

  # Apply a configuration, and revert it after five minutes unless it is confirmed
  kelp config apply --try 5m new.yaml
  kelp config confirm`,
			Flags:  []cli.Flag{durationFlag("try", 0, "Revert the change after this `DURATION`, such as 5m, unless kelp config confirm is run")},
			Action: takesOne("file", "kelp config apply new.yaml", applyConfig),
		},
		{
			Name: "confirm", Usage: "Keep a configuration that was applied with --try", Action: confirmConfig,
			Description: `Examples:
  # Keep the new configuration
  kelp config confirm`,
		},
		{
			Name: "edit", Usage: "Edit and apply the configuration file",
			Description: `Opens the file in $VISUAL or $EDITOR. If the new file is invalid, opens it again with the errors.

Examples:
  # Edit the configuration with nano
  EDITOR=nano kelp config edit`,
			Action: editConfig,
		},
	}
}

// callReload sends a request to the kelp that runs on this machine.
func callReload(ctx context.Context, method, path string, request reload.Request) (reload.Response, error) {
	var answer reload.Response
	err := localapi.Call(ctx, config.Default().Paths().StatusSocket, method, path, applyTimeout, request, &answer)
	return answer, err
}

// readConfigFile reads a new configuration file. It returns an error if the file is too large.
func readConfigFile(file string) (*config.Text, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	if info.Size() > config.MaxFileSize {
		return nil, fmt.Errorf("read configuration %s: larger than %d bytes", file, config.MaxFileSize)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	return &config.Text{Name: file, Data: data}, nil
}

func diffConfig(c *cli.Context) error {
	if c.NArg() > 1 {
		return errors.New("kelp config diff takes one file")
	}
	var request reload.Request
	if c.NArg() == 1 {
		text, err := readConfigFile(c.Args().First())
		if err != nil {
			return err
		}
		request.Text = text
	}
	answer, err := callReload(c.Context, http.MethodPost, reload.DiffPath, request)
	if err != nil {
		return err
	}
	if err := printChanges(c.App.Writer, given(c, "output"), answer.Changes); err != nil {
		return fmt.Errorf("print differences: %w", err)
	}
	switch {
	case answer.Problem != "":
		return errors.New(answer.Problem)
	case len(answer.Changes) > 0:
		return quiet{errors.New(""), differs}
	}
	return nil
}

func printChanges(w io.Writer, format string, changes []config.Change) error {
	if format == "json" {
		return printJSON(w, append([]config.Change{}, changes...))
	}
	if len(changes) == 0 {
		return nil
	}
	t := newTable(w)
	fmt.Fprintln(t, "SETTING\tOLD\t\tNEW\tCHANGE\tSCOPE\tORIGIN")
	for _, c := range changes {
		fmt.Fprintf(t, "%s\t%s\t→\t%s\t%s\t%s\t%s\n", c.Setting, orDash(c.Old), orDash(c.New), c.TakesEffect, c.Scope, c.Origin)
	}
	return t.Flush()
}

func applyConfig(c *cli.Context) error {
	text, err := readConfigFile(c.Args().First())
	if err != nil {
		return err
	}
	answer, err := callReload(c.Context, http.MethodPost, reload.ApplyPath, reload.Request{Text: text, Try: c.Duration("try")})
	switch {
	case errors.Is(err, localapi.ErrNotRunning) && c.Duration("try") == 0:
		return replaceConfig(c, text)
	case errors.Is(err, localapi.ErrNotRunning):
		return hint.Wrap(err, "--try needs a running kelp: start it, or omit --try")
	case err != nil:
		return err
	case answer.Problem != "":
		return errors.New(answer.Problem)
	}
	return printApplied(c.App.Writer, answer.State)
}

// replaceConfig replaces the configuration file when kelp is not running.
func replaceConfig(c *cli.Context, text *config.Text) error {
	opts := loadOptions(c)
	file := cmp.Or(opts.File, config.DefaultFile)
	opts.Replacement = text
	cfg, origins, err := buildConfig(opts)
	if err == nil {
		err = checkNextStart(c.Context, cfg, origins)
	}
	if err != nil {
		return err
	}
	if err := reload.ReplaceFile(file, text.Data); err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.App.Writer, "%s replaced. kelp is not running and will apply it when it starts.\n", file)
	return err
}

// printApplied prints which changes were applied.
func printApplied(w io.Writer, s reload.State) error {
	var b strings.Builder
	fmt.Fprintf(&b, "configuration applied: %s\n", s.File)
	list := func(what string, changes []config.Change) {
		for _, c := range changes {
			fmt.Fprintf(&b, "%s: %s: %s → %s\n", what, c.Setting, orDash(c.Old), orDash(c.New))
		}
	}
	list("applied", s.Applied)
	list("needs restart", s.NeedsRestart)
	for _, name := range slices.Sorted(maps.Keys(s.Failed)) {
		fmt.Fprintf(&b, "failed to apply to %s, retrying: %s\n", name, s.Failed[name])
	}
	if len(s.Applied)+len(s.NeedsRestart) == 0 {
		fmt.Fprintln(&b, "no settings changed")
	}
	if s.RevertAt != nil {
		fmt.Fprintf(&b, "Reverts at %s unless you run: kelp config confirm\n", s.RevertAt.Format(time.TimeOnly))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func confirmConfig(c *cli.Context) error {
	answer, err := callReload(c.Context, http.MethodPost, reload.ConfirmPath, reload.Request{})
	if err == nil && answer.Problem != "" {
		err = errors.New(answer.Problem)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.App.Writer, "configuration confirmed: %s\n", answer.State.File)
	return err
}
